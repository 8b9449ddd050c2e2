package recovery_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRecoveryKeepsData takes the application through every kind of recovery, one after the other.
func TestRecoveryKeepsData(t *testing.T) {
	tier.Need(t, tier.E2E)
	engines := e2e.InstalledFirst(t)
	e2e.OnEach(t, []e2e.SwarmCase{
		{Engine: engines[0], Autolock: true, Method: "force-new-cluster"}, {Engine: engines[0], Method: "rebuild"},
		{Engine: engines[1], Autolock: true, Method: "rebuild"}, {Engine: engines[1], Method: "force-new-cluster"},
	}, testRecoveryKeepsData)
}

func testRecoveryKeepsData(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 0))
	app := f.DeployApplication("m1", "m2")
	before := specs(f)
	others := []string{"m2", "m3"}
	wantAsBefore := func(after string) {
		f.Helper()
		app.WantData("m1")
		now := specs(f)
		acceptForcedTasks(f, before, now)
		if diff := cmp.Diff(before, now); diff != "" {
			f.Fatalf("after %s:\n%s", after, diff)
		}
	}

	f.AwaitLogs()
	f.Kill(others...)
	flags := append(f.RecoverFlags(c, others), "--verify-failover")
	f.WantPrinted("m1", e2e.VerbosePlan(flags), "service db starts when the run has found volume db on m2")
	recoverStarting(f, "m1", e2e.RecoverRun(f.Plan("m1", flags).Token, flags), func(string) {})
	wantAsBefore("the loss of the quorum")

	rejoinBroken(f, "m2", append(f.ManagerFlags([]string{"m1"}), "--replace", "m2"))
	wantAsBefore("the replacement of a manager")

	index := f.Index([]string{"--dir", f.Node("m1").SwarmDir()})
	f.Secrets("m1", "late", 1)
	f.BringBack("m1", append(f.ManagerFlags(others), "--rewind-to", fmt.Sprint(index)), nil)
	wantAsBefore("a rewind")

	f.Backup("m1", "--mode", "hot")
	f.LoseManagers()
	f.LoseVolumes("m2")
	f.Start("m1", "m2", "m3")
	testHeldOnPeer(app, append(f.SnapshotFlags(), f.RecoverFlags(c, others)...))
	wantAsBefore("the loss of all managers")
}

// acceptForcedTasks updates want for each service that a recovery had reason to restart. A dockerd that has just started may
// reject a task. If that task waits for its restart delay, the service has no other until the delay is over (swarmkit, waitRestart).
func acceptForcedTasks(f *e2e.Fixture, want, got map[string]string) {
	counter := regexp.MustCompile(`"ForceUpdate":\d+`)
	for key, spec := range got {
		service, isService := strings.CutPrefix(key, "service ")
		if !isService || spec == want[key] {
			continue
		}
		if strings.Contains(f.Succeed("m1", "docker service ps --no-trunc "+service), " Rejected ") {
			want[key] = counter.ReplaceAllString(want[key], counter.FindString(spec))
		}
	}
}

// testHeldOnPeer recovers on m1 while the application's node has lost its volumes.
func testHeldOnPeer(a *e2e.Application, flags []string) {
	held := []string{"byid", "bylabel", "byname", "db"}
	var want []string
	for _, name := range held {
		want = append(want, fmt.Sprintf("on m2: volume %s (service %[1]s)", name), fmt.Sprintf("service %s does not start without volume %[1]s on m2", name))
	}
	a.WantPrinted("m1", e2e.VerbosePlan(flags), want...)
	a.WantProblems("m1", e2e.RecoverRun(a.Plan("m1", flags).Token, flags),
		"Each of the services byid, bylabel, byname and db runs 0 of 1 task. It waits for its data: volume SERVICE on m2.")
	wantNoVolumes(a.Fixture, held...)
	for _, name := range held {
		a.Succeed(a.Home, "docker volume create "+name)
		a.Write(a.DataFile(a.Home, name), name)
	}
	a.On("m1", "services", "release", "db", "--on", a.Home)
	a.On("m1", "services", "release", "byid", "bylabel", "byname")
}

// TestHeldService restores the only manager on a host with another name, which lacks a volume
// and an image. The run is killed, and the held swarm is then lost and restored once more.
func TestHeldService(t *testing.T) {
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, testHeldService)
}

func testHeldService(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(1, 0))
	app := f.DeployApplication("m1", "m1", "web", "db")
	f.Succeed("m1", "docker tag "+lab.TaskImage+" localhost:1/built:here && docker service create --detach --no-resolve-image --name built localhost:1/built:here")
	f.Succeed("m1", "docker service create --detach --no-resolve-image --name named --constraint node.hostname==m1 "+lab.TaskImage)
	app.AwaitTask("m1", "built")
	app.AwaitTask("m1", "named")
	before := specs(f)["service db"]
	f.Backup("m1", "--mode", "hot")
	f.Succeed("m1", "docker swarm leave --force; docker container prune --force; docker volume rm db && docker rmi localhost:1/built:here")
	f.Stop("m1")
	f.Check(e2e.SetHostname(filepath.Join(f.Node("m1").Dir(), "uts"), "fresh"))
	f.Start("m1")

	flags := f.SnapshotFlags()
	f.WantPrinted("m1", e2e.VerbosePlan(flags), "on fresh: volume db (service db)", "on fresh: image localhost:1/built:here (service built)",
		"service db does not start without volume db on m1", "changes node.hostname==m1 to node.hostname==fresh in service named")
	run := e2e.RecoverRun(f.Plan("m1", flags).Token, flags)
	if said, err := f.RunWatching("m1", run, func(line string, p *os.Process) {
		if strings.Contains(line, "compare every object") {
			_ = p.Kill()
		}
	}); err == nil {
		f.Fatalf("the run was not killed:\n%s", said)
	}
	app.AwaitTask("m1", "web")
	f.WantProblems("m1", run, "It waits for its data: volume db on m1.", "Load or build image localhost:1/built:here on the node")
	app.AwaitTask("m1", "named")
	wantNoVolumes(f, "db")
	if s := f.ReadStatus("m1").Services; s == nil || !strings.Contains(s.String(), "1 is held: db") {
		f.Errorf("status does not show the held service: %v", s)
	}

	f.Succeed("m1", "docker service rm named built")
	f.Backup("m1", "--mode", "hot")
	f.Succeed("m1", "docker swarm leave --force")
	run = e2e.RecoverRun(f.Plan("m1", flags).Token, flags)
	f.WantProblems("m1", run, "It waits for its data: volume db on m1.")
	f.WantExit(3, "this host does not have volume db", "m1", "services", "release", "db")
	wantNoVolumes(f, "db")

	f.Succeed("m1", "docker volume create db")
	f.Write(app.DataFile("m1", "db"), "db")
	f.On("m1", "services", "release", "db")
	if after := specs(f)["service db"]; after != before {
		f.Errorf("the spec was\n%s\nand is\n%s", before, after)
	}
	f.WantExit(2, "is not held", "m1", "services", "release", "db")
	f.On("m1", run...)
	if volumes := f.Succeed("m1", "docker ps --filter volume=db --quiet"); volumes == "" {
		f.Error("no container uses the volume")
	}
}

// TestDeploymentEndsHold deploys a stack while one of its services waits for its data.
func TestDeploymentEndsHold(t *testing.T) {
	e2e.OnOneEngine(t, false, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 0))
		f.Write(filepath.Join(f.Dir, "shop.yaml"), `version: "3.8"
services: {db: {image: "`+lab.TaskImage+`", networks: [host], volumes: ["data:/data"]}}
networks: {host: {external: true}}
volumes: {data: {}}`)
		deploy := func() {
			f.Succeed("m1", "docker stack deploy --resolve-image never --compose-file shop.yaml shop")
			f.WaitFor("the task runs", func() bool { return f.Succeed("m1", "docker ps --quiet --filter volume=shop_data") != "" })
		}
		deploy()
		f.Backup("m1", "--mode", "hot")
		f.Succeed("m1", "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm shop_data")
		flags := f.SnapshotFlags()
		run := e2e.RecoverRun(f.Plan("m1", flags).Token, flags)
		f.WantProblems("m1", run, "It waits for its data: volume shop_data on m1.")

		isReported := func() bool {
			out, _, _ := f.Try("m1", "status", "-o", "json")
			return strings.Contains(out, "service shop_db may run without its data")
		}
		deploy()
		f.WantProblems("m1", run, "ended its hold while it waited for volume shop_data on m1")
		if !isReported() {
			t.Error("status does not report the ended hold")
		}
		f.On("m1", "services", "release", "shop_db", "--force")
		f.On("m1", run...)
		if isReported() {
			t.Error("status reports the ended hold after the release")
		}
	})
}

// recoverStarting runs a recovery, and starts each host when the run asks for it. If they were
// started earlier with their disks, the quorum would come back by itself.
func recoverStarting(f *e2e.Fixture, node string, run []string, heard func(line string)) {
	f.Helper()
	said, err := f.RunWatching(node, run, func(line string, _ *os.Process) {
		heard(line)
		for _, name := range f.Others(node) {
			if strings.HasPrefix(line, "waiting for dockerd on "+name) {
				f.Start(name)
			}
		}
	})
	f.Log(said)
	if err == nil {
		return
	}
	status := f.On(node, "recover", "status")
	if !f.RestartOldGossips(status) {
		f.Fatalf("%v\n%s", err, status)
	}
	f.On(node, run...)
}

// wantNoVolumes shows that no task of these services has started on any node.
func wantNoVolumes(f *e2e.Fixture, names ...string) {
	f.Helper()
	for _, node := range f.Managers() {
		for _, name := range names {
			if _, err := os.Stat(filepath.Join(f.Node(node).DataRoot(), "volumes", name)); err == nil {
				f.Fatalf("%s has an empty volume %s", node, name)
			}
		}
	}
}

// specs returns the spec of each service, and the ID and spec of each node, as dockerd reports them.
func specs(f *e2e.Fixture) map[string]string {
	f.Helper()
	const manager = "m1"
	all := map[string]string{}
	services, err := f.Client(manager).ServiceList(f.Context(), client.ServiceListOptions{})
	f.Check(err)
	encode := func(v any) string {
		data, err := json.Marshal(v)
		f.Check(err)
		return string(data)
	}
	for _, s := range services.Items {
		all["service "+s.Spec.Name] = encode(s.Spec)
	}
	for _, n := range f.Nodes(manager) {
		all["node "+n.ID] = n.Description.Hostname + " " + encode(n.Spec)
	}
	return all
}

// replacingWithData is a crash scenario: the node of the application is joined again.
func replacingWithData(f *e2e.Fixture) situation {
	app := f.DeployApplication("m1", "m2", "db", "byid")
	before := specs(f)
	return situation{host: "m2", flags: append(f.ManagerFlags([]string{"m1"}), "--replace", "m2"), end: func() {
		app.WantData("m1")
		if diff := cmp.Diff(before, specs(f)); diff != "" {
			f.Error(diff)
		}
	}}
}

// TestPromotionKeepsData removes a dead manager, and promotes the worker that has the data.
func TestPromotionKeepsData(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnBothEnginesAndLocks(t, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(3, 1))
		app := f.DeployApplication("m1", "w1")
		before := specs(f)["service db"]
		f.Kill("m3")
		awaitUnreachable(f, "m1")
		flags := []string{"--remove", "m3", "--promote", "w1"}
		f.WantPrinted("m1", e2e.VerbosePlan(flags), "service db may start only where its data is")
		rejoinBroken(f, "m1", flags)
		app.WantData("m1")
		if after := specs(f)["service db"]; after != before {
			f.Errorf("the spec was\n%s\nand is\n%s", before, after)
		}
	})
}

// TestReplicasAndLostWorker loses the quorum and a worker. Two replicas must return to their own
// volumes, and the global service must be reported.
func TestReplicasAndLostWorker(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 2, Workers: 1})
	app := f.DeployApplication("m1", "m1", "monitor")
	const create = "docker service create --detach --no-resolve-image --constraint node.role==manager "
	f.Succeed("m1", create+"--name pair --replicas 2 --mount type=volume,src=pair,dst=/data "+lab.TaskImage)
	f.Succeed("m1", create+"--name job --mode replicated-job --mount type=volume,src=job,dst=/data "+lab.TaskImage)
	spread := func() bool {
		return slices.Equal(slices.Sorted(slices.Values(app.TaskNodes("m1", "pair"))), []string{"m1", "m2"})
	}
	f.WaitFor("all tasks", func() bool {
		return spread() && len(app.TaskNodes("m1", "monitor")) == 3 && strings.Contains(f.Succeed("m1", "docker service ps job"), " Running ")
	})
	before := specs(f)["service pair"]
	f.AwaitLogs()
	f.Kill("m2", "w1")

	flags := append(f.ManagerFlags([]string{"m2"}), "--fenced", "m2")
	f.WantPrinted("m1", e2e.VerbosePlan(flags), "service pair starts when the run has found volume pair on m2", "service job: A job cannot be held")
	run := e2e.RecoverRun(f.Plan("m1", flags).Token, flags)
	_, _ = f.RunWatching("m1", run, func(line string, _ *os.Process) { // WantProblems checks the result
		if strings.HasPrefix(line, "waiting for dockerd on m2") {
			f.Start("m2")
		}
	})
	f.WantProblems("m1", run, "service monitor: It runs 2 of 3 tasks. It has no task on w1")
	if after := specs(f)["service pair"]; after != before || !spread() {
		f.Errorf("the replicas run on %v; the spec was\n%s\nand is\n%s", app.TaskNodes("m1", "pair"), before, after)
	}
	f.Succeed("m1", "docker node rm w1")
	f.On("m1", run...)
}
