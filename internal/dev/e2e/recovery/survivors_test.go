package recovery_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestSurvivors loses three of five managers. Of the two that are left one was
// down while writes were acknowledged: its log is refused. The other one is
// recovered, a worker promoted, the tasks spread, and the leader stopped once.
func TestSurvivors(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, recoverSurvivor)
}

func recoverSurvivor(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(5, 1))
	gone, acked := loseThreeOfFive(f)
	f.WantExit(3, "the log position of a running manager is unknown: m3", "m2", append([]string{"recover", "plan", "--manager", "m3=" + f.Node("m3").DockerHost()}, gone...)...)
	behind := append(gone, "--manager", "m3="+f.Node("m3").DockerHost(), "--survivor", "m3="+f.Node("m3").SwarmDir())
	f.WantExit(3, "Run the recovery on m3", "m2", append([]string{"recover", "plan"}, behind...)...)
	flags := fromNewest(f, gone)
	text := f.On("m3", e2e.VerbosePlan(flags)...)
	if !strings.Contains(text, "behind the survivor by ") {
		t.Errorf("the plan says\n%s", text)
	}
	p := f.Plan("m3", flags)
	_, said, code := f.Try("m3", append([]string{"recover", "run", "--confirm", p.Token}, flags...)...)
	t.Log(said)
	if code != 0 {
		t.Fatalf("exit %d", code)
	}
	for _, words := range []string{"a write was accepted and seen by 2 managers", "after the leader was stopped"} {
		if !strings.Contains(said, words) {
			t.Errorf("it did not say %q", words)
		}
	}
	wantRecoveredNewest(f, acked)
}

// loseThreeOfFive leaves m2 and m3, and m3 has the newer log. It returns the flags that
// name the others, and the secrets that only m3 has.
func loseThreeOfFive(f *e2e.Fixture) (gone, acked []string) {
	f.Helper()
	f.Populate("m1")
	replicas(f, "m1", "busy", 6)
	restartWorker(f, "m1", "w1")
	f.Kill("m2")
	acked = f.Secrets("m1", "acked", 3)
	f.WaitFor("m3 has written what the other three may have acknowledged", func() bool {
		return strings.Contains(f.On("m3", "log", "state", "secret"), "acked-2")
	})
	lost := []string{"m1", "m4", "m5"}
	f.Kill("m3")
	f.Destroy(lost...)
	f.Start("m2", "m3")
	return []string{"--fenced", strings.Join(lost, ",")}, acked
}

// fromNewest returns the flags for a recovery on m3 with all optional steps.
func fromNewest(f *e2e.Fixture, gone []string) []string {
	f.Helper()
	return append(slices.Clone(gone), "--manager", "m2="+f.Node("m2").DockerHost(), "--survivor", "m2="+f.Node("m2").SwarmDir(),
		"--promote", "w1", "--rebalance", "--verify-failover")
}

func wantRecoveredNewest(f *e2e.Fixture, acked []string) {
	f.Helper()
	f.WantManagers("m3")
	f.WantSecrets("m3", acked)
	f.WantUnlockKey("m3", f.Lab.Autolock())
	if got := f.ManagersOf("m3"); !slices.Equal(got, []string{"m2", "m3", "w1"}) {
		f.Errorf("managers %v", got)
	}
	wantSpread(f, "m3", "busy", 3)
	wantNoProofs(f, "m3")
}

func replicas(f *e2e.Fixture, node, name string, n uint64) {
	f.Helper()
	_, err := f.Client(node).ServiceCreate(f.Context(), client.ServiceCreateOptions{Spec: swarm.ServiceSpec{
		Annotations:  swarm.Annotations{Name: name},
		TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: lab.TaskImage}},
		Mode:         swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: &n}},
	}})
	f.Check(err)
}

// wantSpread checks that a service's tasks are spread evenly over that many nodes.
func wantSpread(f *e2e.Fixture, node, service string, nodes int) {
	f.Helper()
	f.WaitFor(service+" is spread", func() bool {
		r, err := f.Client(node).TaskList(f.Context(), client.TaskListOptions{
			Filters: make(client.Filters).Add("service", service).Add("desired-state", "running"),
		})
		count := map[string]int{}
		for _, task := range r.Items {
			if task.Status.State == swarm.TaskStateRunning {
				count[task.NodeID]++
			}
		}
		minTasks, maxTasks := len(r.Items), 0
		for _, n := range count {
			minTasks, maxTasks = min(minTasks, n), max(maxTasks, n)
		}
		return err == nil && len(count) == nodes && maxTasks-minTasks <= 1
	})
}

func wantNoProofs(f *e2e.Fixture, node string) {
	f.Helper()
	r, err := f.Client(node).ConfigList(f.Context(), client.ConfigListOptions{})
	f.Check(err)
	for _, c := range r.Items {
		if strings.HasPrefix(c.Spec.Name, "swarmdr-proof") {
			f.Errorf("the config %s is left", c.Spec.Name)
		}
	}
}

// TestEvidenceOverSSH reads the log position of an ssh:// manager over the connection to its dockerd.
// The plan reports a host on which swarmdr is not installed.
func TestEvidenceOverSSH(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: true})
	f.AwaitLogs()
	f.Kill("m1", "m2", "m3")
	f.Start("m2", "m3")
	f.SSHKeys()
	plan := fmt.Sprintf("swarmdr recover plan --fenced m1,m2 --manager m2=ssh://root@%s", f.Node("m2").Address)
	stop := f.StartSSHD("m2")
	out, code := f.Shell("m3", plan)
	if code != 0 || !strings.Contains(out, "cannot read its log") || !strings.Contains(out, "swarmdr is not installed there") {
		t.Errorf("exit %d", code)
	}
	stop()
	f.StartSSHD("m2", filepath.Dir(e2e.Exe))
	if out, code := f.Shell("m3", plan+" --verbose"); code != 0 || !strings.Contains(out, "log of m2: term ") {
		t.Errorf("exit %d", code)
	}
}
