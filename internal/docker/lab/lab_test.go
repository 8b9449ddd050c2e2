package lab_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

const tool = "./testdata/swarmdr"

// TestSwarm tests all functions of a lab on one autolocked swarm of three
// managers and a worker. Each part leaves the swarm intact.
func TestSwarm(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	labtest.Need(t)
	begin := time.Now()
	exe := labtest.Build(t, tool)
	built := time.Now()
	l := labtest.Up(t, lab.Options{Managers: 3, Workers: 1, Autolock: true, Swarmdr: exe})
	t.Logf("build %v, up %v", built.Sub(begin).Round(time.Millisecond), time.Since(built).Round(time.Millisecond))

	t.Run("list", func(t *testing.T) { testList(t, l) })
	t.Run("unlock key", func(t *testing.T) { testUnlockKey(t, l) })
	t.Run("config", func(t *testing.T) { testConfig(t, l) })
	t.Run("command", func(t *testing.T) { testCommand(t, l) })
	t.Run("exec", func(t *testing.T) { testExec(t, l, exe) })
	t.Run("tasks", func(t *testing.T) { testTasks(t, l) })
	t.Run("partition", func(t *testing.T) { testPartition(t, l) })
	t.Run("kill and start", func(t *testing.T) { testKill(t, l) })
	t.Run("stop and start", func(t *testing.T) { testStop(t, l) })
	t.Run("silent", func(t *testing.T) { testUnresponsive(t, l) })
	t.Run("unknown node", func(t *testing.T) { testUnknownNode(t, l) })
	t.Run("down", func(t *testing.T) { testDown(t, l) })
}

func testList(t *testing.T, l *lab.Lab) {
	var all []lab.Status
	require.Until(t, "all nodes answer within the time of a list", func() bool {
		all = l.List(t.Context())
		return !slices.ContainsFunc(all, func(s lab.Status) bool { return s.State == lab.StateUnresponsive })
	})
	if len(all) != 4 {
		t.Fatalf("%d nodes listed, want 4", len(all))
	}
	for i, want := range []string{"m1", "m2", "m3", "w1"} {
		s := all[i]
		if s.Name != want || s.State != "active" || s.PID == 0 || s.EngineVersion == "" {
			t.Errorf("listed %+v, want an active %s", s, want)
		}
	}
	if m1, w1 := all[0], all[3]; m1.Role != lab.Manager || w1.Role != lab.Worker || m1.Address != "10.99.0.11" {
		t.Errorf("listed %+v and %+v", m1, w1)
	}
	data, err := json.Marshal(all[0])
	require.NoError(t, err)
	for _, key := range []string{"name", "role", "address", "docker_host", "data_root", "pid", "engine_version", "state"} {
		if !strings.Contains(string(data), `"`+key+`":`) {
			t.Errorf("no %q in %s", key, data)
		}
	}
}

func testUnlockKey(t *testing.T, l *lab.Lab) {
	info, err := os.Stat(l.UnlockKeyFile())
	require.NoError(t, err)
	if info.Mode().Perm() != 0o600 {
		t.Errorf("unlock key has mode %v", info.Mode())
	}
	if !strings.HasPrefix(unlockKey(t, l), "SWMKEY-1-") {
		t.Error("unlock key file does not hold an unlock key")
	}
	for _, name := range []string{"m1", "m2", "m3"} {
		pem, err := os.ReadFile(node(t, l, name).SwarmDir() + "/certificates/swarm-node.key")
		if err != nil || !strings.Contains(string(pem), "ENCRYPTED") {
			t.Errorf("node key of %s is not locked (%v)", name, err)
		}
	}
}

// testConfig reads the nodes' configuration like swarmdr and runs its commands.
func testConfig(t *testing.T, l *lab.Lab) {
	w1 := node(t, l, "w1")
	c, err := config.Load(w1.ConfigFile())
	require.NoError(t, err)
	if c.Host != w1.DockerHost() || c.SwarmDir != w1.SwarmDir() || c.UnlockKeyFile != l.UnlockKeyFile() {
		t.Errorf("configuration %+v", c)
	}
	for _, step := range []struct {
		argv []string
		up   bool
	}{{c.Engine.Stop, false}, {c.Engine.Start, true}} {
		if out, err := exec.Command(step.argv[0], step.argv[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("run %q: %v\n%s", step.argv, err, out)
		}
		if up := w1.PID() != 0; up != step.up {
			t.Errorf("engine is up: %v after %q", up, step.argv)
		}
	}
}

func testTasks(t *testing.T, l *lab.Lab) {
	c := connect(t, l, "m1")
	spec := swarm.ServiceSpec{
		Annotations:  swarm.Annotations{Name: "tasks"},
		TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: lab.TaskImage}},
		Mode:         swarm.ServiceMode{Global: &swarm.GlobalService{}},
	}
	if _, err := c.ServiceCreate(t.Context(), client.ServiceCreateOptions{Spec: spec}); err != nil {
		t.Fatal(err)
	}
	running := map[string]bool{}
	require.Until(t, "a task runs on each node", func() bool {
		tasks, err := c.TaskList(t.Context(), client.TaskListOptions{})
		clear(running)
		for _, task := range tasks.Items {
			running[task.NodeID] = task.Status.State == swarm.TaskStateRunning && task.Status.ContainerStatus.PID != 0
		}
		return err == nil && len(running) == len(l.Nodes()) && !hasFalse(running)
	})
}

func hasFalse(m map[string]bool) bool {
	for _, v := range m {
		if !v {
			return true
		}
	}
	return false
}

func testPartition(t *testing.T, l *lab.Lab) {
	dial := func(from, to string) string {
		return strings.TrimSpace(output(t, l, from, "swarmdr", "lab", "dial", node(t, l, to).Address.String()+":2377"))
	}
	expect := func(when, from, to, want string) {
		t.Helper()
		if got := dial(from, to); got != want {
			t.Errorf("%s: %s to %s: %s, want %s", when, from, to, got, want)
		}
	}
	reachable := func(want swarm.Reachability) func() bool {
		return func() bool { return reachability(t, l, "m3") == want }
	}

	require.NoError(t, l.Partition("m3", "m1"))
	expect("m3 cut from m1", "m3", "m1", "timeout")
	expect("m3 cut from m1", "m1", "m3", "timeout")
	expect("m3 cut from m1", "m3", "m2", "connected")
	require.NoError(t, l.Partition("m3"))
	expect("m3 cut from all", "m3", "m2", "timeout")
	expect("m3 cut from all", "m1", "m2", "connected")
	require.Until(t, "the swarm misses m3", reachable(swarm.ReachabilityUnreachable))
	require.NoError(t, l.Heal("m3"))
	expect("healed", "m3", "m1", "connected")
	expect("healed", "m2", "m3", "connected")
	require.Until(t, "m3 is back", reachable(swarm.ReachabilityReachable))
	require.NoError(t, l.Heal()) // succeeds without a partition
}

// runs reports whether one container runs on the node. While it starts or ends,
// there may be a second shim.
func runs(t *testing.T, l *lab.Lab, name string) bool {
	t.Helper()
	r, err := connect(t, l, name).ContainerList(t.Context(), client.ContainerListOptions{})
	return err == nil && len(r.Items) == 1
}

func testKill(t *testing.T, l *lab.Lab) {
	const shims = 1
	require.Until(t, "one task runs on m3", func() bool { return runs(t, l, "m3") && countProcesses(t, l, "m3", "containerd-shim") == shims })
	require.NoError(t, l.Kill("m3"))
	if pid := node(t, l, "m3").PID(); pid != 0 {
		t.Errorf("dockerd of m3 is still there: pid %d", pid)
	}
	if n := countProcesses(t, l, "m3", "containerd"); n != 0 {
		t.Errorf("%d containerd on m3 after the kill", n)
	}
	if n := countProcesses(t, l, "m3", "containerd-shim"); n != shims {
		t.Errorf("%d shims on m3 after the kill, %d before", n, shims)
	}
	if s := l.List(t.Context())[2]; s.State != lab.StateDown || s.EngineVersion == "" {
		t.Errorf("killed node listed as %+v", s)
	}
	require.NoError(t, l.Kill("m3")) // a second time is not an error
	begin := time.Now()
	require.NoError(t, l.Start(t.Context(), "m3"))
	t.Logf("start after kill: %v", time.Since(begin).Round(time.Millisecond))
	unlock(t, l, "m3")
}

func testStop(t *testing.T, l *lab.Lab) {
	require.NoError(t, l.Stop(t.Context(), lab.StopTimeout, "m3", "w1"))
	require.NoError(t, l.Stop(t.Context(), lab.StopTimeout, "w1"))
	if node(t, l, "m3").PID()+node(t, l, "w1").PID() != 0 {
		t.Error("daemons run after stop")
	}
	if out := output(t, l, "m3", "hostname"); out != "m3\n" {
		t.Errorf("a stopped host is called %q", out)
	}
	require.NoError(t, l.Start(t.Context(), "m3", "w1"))
	pid := node(t, l, "w1").PID()
	require.NoError(t, l.Start(t.Context(), "w1"))
	if now := node(t, l, "w1").PID(); now != pid || pid == 0 {
		t.Errorf("a second start made pid %d of %d", now, pid)
	}
	unlock(t, l, "m3")
}

// testUnresponsive freezes dockerd: the process exists, but neither answers nor reacts to signals.
func testUnresponsive(t *testing.T, l *lab.Lab) {
	require.NoError(t, syscall.Kill(node(t, l, "w1").PID(), syscall.SIGSTOP))
	begin := time.Now()
	l.List(t.Context())
	if took := time.Since(begin); took > tier.Timeout {
		t.Errorf("list took %v", took)
	}
	all := listed(t, l)
	if w1 := all[3]; w1.State != lab.StateUnresponsive || w1.PID == 0 || all[0].State != "active" {
		t.Errorf("listed %+v", all)
	}
	defer func(report func(string)) { l.Report = report }(l.Report)
	reported := ""
	l.Report = func(line string) { reported += line }
	require.NoError(t, l.Stop(t.Context(), time.Second, "w1"))
	if node(t, l, "w1").PID() != 0 || !strings.Contains(reported, "w1: still running after 1s, killed") {
		t.Errorf("stop of a frozen dockerd reported %q", reported)
	}
	require.NoError(t, l.Start(t.Context(), "w1"))
}

func testUnknownNode(t *testing.T, l *lab.Lab) {
	pid := node(t, l, "w1").PID()
	if err := l.Kill("w1", "m9"); !errors.Is(err, lab.ErrNoNode) {
		t.Errorf("kill of an unknown node: %v", err)
	}
	if err := l.Partition("m1", "m9"); !errors.Is(err, lab.ErrNoNode) {
		t.Errorf("partition from an unknown node: %v", err)
	}
	if node(t, l, "w1").PID() != pid {
		t.Error("w1 was killed although another name was unknown")
	}
}

// testDown leaves one manager locked, one killed with an orphaned and paused task, and a
// user's process on the last one.
func testDown(t *testing.T, l *lab.Lab) {
	require.Until(t, "a task runs on m1", func() bool { return countProcesses(t, l, "m1", "containerd-shim") > 0 })
	require.NoError(t, node(t, l, "m1").Command(t.Context(), "sh", "-c", "docker pause $(docker ps -q)").Run())
	require.NoError(t, l.Stop(t.Context(), lab.StopTimeout, "m2"))
	require.NoError(t, l.Start(t.Context(), "m2"))
	require.NoError(t, l.Kill("m1"))
	guest := node(t, l, "m3").Command(context.Background(), "sleep", "600")
	require.NoError(t, guest.Start())
	ended := make(chan error, 1)
	go func() { ended <- guest.Wait() }()
	killShims(t, l, "m1") // nobody manages its tasks now
	check := watchForLeaks(t, l)
	begin := time.Now()
	require.NoError(t, l.Down(t.Context()))
	t.Logf("down: %v", time.Since(begin).Round(time.Millisecond))
	if err := <-ended; err == nil {
		t.Error("a process on a host outlived the host")
	}
	check()
	if _, err := lab.Load(l.Dir()); !errors.Is(err, lab.ErrNoLab) {
		t.Errorf("load after down: %v", err)
	}
}
