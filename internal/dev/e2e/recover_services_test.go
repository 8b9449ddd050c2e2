package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRecoveryKeepsData takes the application through every kind of recovery, one after the other.
func TestRecoveryKeepsData(t *testing.T) {
	tier.Need(t, tier.E2E)
	engines := installedFirst(t)
	onEach(t, []swarmCase{
		{engine: engines[0], autolock: true, method: "force-new-cluster"}, {engine: engines[0], method: "rebuild"},
		{engine: engines[1], autolock: true, method: "rebuild"}, {engine: engines[1], method: "force-new-cluster"},
	}, testRecoveryKeepsData)
}

func testRecoveryKeepsData(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 0))
	app := f.deployApplication("m1", "m2")
	before := f.specs()
	others := []string{"m2", "m3"}
	wantAsBefore := func(after string) {
		f.Helper()
		app.wantData("m1")
		if diff := cmp.Diff(before, f.specs()); diff != "" {
			f.Fatalf("after %s:\n%s", after, diff)
		}
	}

	f.awaitLogs()
	f.kill(others...)
	flags := append(f.recoverFlags(c, others), "--prove-failover")
	f.wantPrinted("m1", recoverPlan(flags), "service db starts when the run has found volume db on m2")
	f.recoverStarting("m1", recoverRun(f.plan("m1", flags).Token, flags), func(string) {})
	wantAsBefore("the loss of the quorum")

	f.rejoinBroken("m2", append(f.managerFlags([]string{"m1"}), "--replace", "m2"))
	wantAsBefore("the replacement of a manager")

	index := f.index([]string{"--dir", f.node("m1").SwarmDir()})
	f.secrets("m1", "late", 1)
	f.bringBack("m1", append(f.managerFlags(others), "--rewind-to", fmt.Sprint(index)), nil)
	wantAsBefore("a rewind")

	f.backup("m1", "--mode", "hot")
	f.loseManagers()
	f.loseVolumes("m2")
	f.start("m1", "m2", "m3")
	app.testHeldOnPeer(append(f.snapshotFlags(), f.recoverFlags(c, others)...))
	wantAsBefore("the loss of all managers")
}

// testHeldOnPeer recovers on m1 while the application's node has lost its volumes.
func (a *application) testHeldOnPeer(flags []string) {
	held := []string{"byid", "bylabel", "byname", "db"}
	var want []string
	for _, name := range held {
		want = append(want, fmt.Sprintf("on m2: volume %s (service %[1]s)", name), fmt.Sprintf("service %s does not start without volume %[1]s on m2", name))
	}
	a.wantPrinted("m1", recoverPlan(flags), want...)
	a.wantProblems("m1", recoverRun(a.plan("m1", flags).Token, flags), "service db: It runs 0 of 1 tasks. It waits for its data: volume db on m2.")
	a.wantNoVolumes(held...)
	for _, name := range held {
		a.succeed(a.home, "docker volume create "+name)
		a.write(a.dataFile(a.home, name), name)
	}
	a.on("m1", "services", "release", "db", "--on", a.home)
	a.on("m1", "services", "release", "byid", "bylabel", "byname")
}

// TestHeldService restores the only manager on a host with another name, which lacks a volume
// and an image. The run is killed, and the held swarm is then lost and restored once more.
func TestHeldService(t *testing.T) {
	onSwarms(t, installedFirst(t), autolockFirst, testHeldService)
}

func testHeldService(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(1, 0))
	app := f.deployApplication("m1", "m1", "web", "db")
	f.succeed("m1", "docker tag "+lab.TaskImage+" localhost:1/built:here && docker service create --detach --no-resolve-image --name built localhost:1/built:here")
	f.succeed("m1", "docker service create --detach --no-resolve-image --name named --constraint node.hostname==m1 "+lab.TaskImage)
	app.awaitTask("m1", "built")
	app.awaitTask("m1", "named")
	before := f.specs()["service db"]
	f.backup("m1", "--mode", "hot")
	f.succeed("m1", "docker swarm leave --force; docker container prune --force; docker volume rm db && docker rmi localhost:1/built:here")
	f.stop("m1")
	f.check(setHostname(filepath.Join(f.node("m1").Dir(), "uts"), "fresh"))
	f.start("m1")

	flags := f.snapshotFlags()
	f.wantPrinted("m1", recoverPlan(flags), "on fresh: volume db (service db)", "on fresh: image localhost:1/built:here (service built)",
		"service db does not start without volume db on m1", "changes node.hostname==m1 to node.hostname==fresh in service named")
	run := recoverRun(f.plan("m1", flags).Token, flags)
	if said, err := f.runWatching("m1", run, func(line string, p *os.Process) {
		if strings.Contains(line, "compare every object") {
			_ = p.Kill()
		}
	}); err == nil {
		f.Fatalf("the run was not killed:\n%s", said)
	}
	app.awaitTask("m1", "web")
	f.wantProblems("m1", run, "It waits for its data: volume db on m1.", "Load or build image localhost:1/built:here on the node")
	app.awaitTask("m1", "named")
	f.wantNoVolumes("db")
	if out, _, _ := f.try("m1", "status"); !strings.Contains(out, "1 is held: db") {
		f.Errorf("status does not show the held service:\n%s", out)
	}

	f.succeed("m1", "docker service rm named built")
	f.backup("m1", "--mode", "hot")
	f.succeed("m1", "docker swarm leave --force")
	run = recoverRun(f.plan("m1", flags).Token, flags)
	f.wantProblems("m1", run, "It waits for its data: volume db on m1.")
	f.wantExit(3, "this host does not have volume db", "m1", "services", "release", "db")
	f.wantNoVolumes("db")

	f.succeed("m1", "docker volume create db")
	f.write(app.dataFile("m1", "db"), "db")
	f.on("m1", "services", "release", "db")
	if after := f.specs()["service db"]; after != before {
		f.Errorf("the spec was\n%s\nand is\n%s", before, after)
	}
	f.wantExit(2, "is not held", "m1", "services", "release", "db")
	f.on("m1", run...)
	if volumes := f.succeed("m1", "docker ps --filter volume=db --quiet"); volumes == "" {
		f.Error("no container uses the volume")
	}
}

// recoverStarting runs a recovery, and starts each host when the run asks for it. If they were
// started earlier with their disks, the quorum would come back by itself.
func (f *fixture) recoverStarting(node string, run []string, heard func(line string)) {
	f.Helper()
	said, err := f.runWatching(node, run, func(line string, _ *os.Process) {
		heard(line)
		for _, name := range f.others(node) {
			if strings.HasPrefix(line, "waiting for dockerd on "+name) {
				f.start(name)
			}
		}
	})
	f.Log(said)
	if err != nil {
		f.Fatalf("%v\n%s", err, f.on(node, "recover", "status"))
	}
}

func recoverPlan(flags []string) []string { return append([]string{"recover", "plan"}, flags...) }

func recoverRun(token string, flags []string) []string {
	return append([]string{"recover", "run", "--confirm", token}, flags...)
}

// wantProblems expects a run to finish with the exit code for services that need attention.
func (f *fixture) wantProblems(node string, run []string, texts ...string) {
	f.Helper()
	out, stderr, code := f.try(node, run...)
	if code != 8 || !strings.Contains(out, "finished") || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		f.Fatalf("exit %d, want 8 and %q\n%s%s", code, texts, stderr, out)
	}
	f.Logf("%s%s", stderr, out)
}

// wantNoVolumes shows that no task of these services has started on any node.
func (f *fixture) wantNoVolumes(names ...string) {
	f.Helper()
	for _, node := range f.managers() {
		for _, name := range names {
			if _, err := os.Stat(filepath.Join(f.node(node).DataRoot(), "volumes", name)); err == nil {
				f.Fatalf("%s has an empty volume %s", node, name)
			}
		}
	}
}

// loseVolumes removes the volumes and containers of a host that is down.
func (f *fixture) loseVolumes(node string) {
	f.Helper()
	for _, dir := range []string{"volumes", "containers"} {
		f.check(os.RemoveAll(filepath.Join(f.node(node).DataRoot(), dir)))
	}
}

// specs returns the spec of each service, and the ID and spec of each node, as dockerd reports them.
func (f *fixture) specs() map[string]string {
	f.Helper()
	const manager = "m1"
	all := map[string]string{}
	services, err := f.client(manager).ServiceList(f.Context(), client.ServiceListOptions{})
	f.check(err)
	encode := func(v any) string {
		data, err := json.Marshal(v)
		f.check(err)
		return string(data)
	}
	for _, s := range services.Items {
		all["service "+s.Spec.Name] = encode(s.Spec)
	}
	for _, n := range f.nodes(manager) {
		all["node "+n.ID] = n.Description.Hostname + " " + encode(n.Spec)
	}
	return all
}

// replacingWithData is a crash scenario: the node of the application is joined again.
func replacingWithData(f *fixture) situation {
	app := f.deployApplication("m1", "m2", "db", "byid")
	before := f.specs()
	return situation{host: "m2", flags: append(f.managerFlags([]string{"m1"}), "--replace", "m2"), end: func() {
		app.wantData("m1")
		if diff := cmp.Diff(before, f.specs()); diff != "" {
			f.Error(diff)
		}
	}}
}

// TestPromotionKeepsData removes a dead manager, and promotes the worker that has the data.
func TestPromotionKeepsData(t *testing.T) {
	tier.Need(t, tier.E2E)
	engines := installedFirst(t)
	var cases []swarmCase
	for _, engine := range engines[:2] {
		cases = append(cases, swarmCase{engine: engine, autolock: true}, swarmCase{engine: engine})
	}
	onEach(t, cases, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(3, 1))
		app := f.deployApplication("m1", "w1")
		before := f.specs()["service db"]
		f.kill("m3")
		f.awaitUnreachable("m1")
		flags := []string{"--remove", "m3", "--promote", "w1"}
		f.wantPrinted("m1", recoverPlan(flags), "service db may start only where its data is")
		f.rejoinBroken("m1", flags)
		app.wantData("m1")
		if after := f.specs()["service db"]; after != before {
			f.Errorf("the spec was\n%s\nand is\n%s", before, after)
		}
	})
}

// TestReplicasAndLostWorker loses the quorum and a worker. Two replicas must return to their own
// volumes, and the global service must be reported.
func TestReplicasAndLostWorker(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 2, Workers: 1})
	app := f.deployApplication("m1", "m1", "monitor")
	const create = "docker service create --detach --no-resolve-image --constraint node.role==manager "
	f.succeed("m1", create+"--name pair --replicas 2 --mount type=volume,src=pair,dst=/data "+lab.TaskImage)
	f.succeed("m1", create+"--name job --mode replicated-job --mount type=volume,src=job,dst=/data "+lab.TaskImage)
	spread := func() bool {
		return slices.Equal(slices.Sorted(slices.Values(app.taskNodes("m1", "pair"))), []string{"m1", "m2"})
	}
	f.waitFor("all tasks", func() bool {
		return spread() && len(app.taskNodes("m1", "monitor")) == 3 && strings.Contains(f.succeed("m1", "docker service ps job"), " Running ")
	})
	before := f.specs()["service pair"]
	f.awaitLogs()
	f.kill("m2", "w1")

	flags := append(f.managerFlags([]string{"m2"}), "--fenced", "m2")
	f.wantPrinted("m1", recoverPlan(flags), "service pair starts when the run has found volume pair on m2", "service job: A job cannot be held")
	run := recoverRun(f.plan("m1", flags).Token, flags)
	_, _ = f.runWatching("m1", run, func(line string, _ *os.Process) { // wantProblems checks the result
		if strings.HasPrefix(line, "waiting for dockerd on m2") {
			f.start("m2")
		}
	})
	f.wantProblems("m1", run, "service monitor: It runs 2 of 3 tasks. It has no task on w1")
	if after := f.specs()["service pair"]; after != before || !spread() {
		f.Errorf("the replicas run on %v; the spec was\n%s\nand is\n%s", app.taskNodes("m1", "pair"), before, after)
	}
	f.succeed("m1", "docker node rm w1")
	f.on("m1", run...)
}
