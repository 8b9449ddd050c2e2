package recovery_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

// TestClonedManager refuses to replace a manager from a clone of its host. Then it replaces
// the original and a reinstalled manager, which keep their settings.
func TestClonedManager(t *testing.T) {
	e2e.OnOneEngine(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f, leader, others, acked := establish(t, c.Lab(3, 1))
		original, clone := others[0], "w1"
		addr := f.Node(original).Address.String() + ":2377"
		drained := drainAndLabel(f, leader, original)
		f.AwaitLogs()
		f.Stop(original)
		f.Destroy(clone)
		f.MustRun(exec.Command("cp", "-a", f.Node(original).SwarmDir(), f.Node(clone).SwarmDir()))
		f.SetListenAddr(original, addr)
		f.Start(original, clone)
		f.Unlock(original)
		f.WantManagers(leader)

		flags := append(f.ManagerFlags([]string{leader}), "--replace", original)
		plan := append([]string{"recover", "plan"}, flags...)
		f.WantExit(3, "clone of another manager: node "+f.NodeID(original)+" is running as "+original+" at "+addr, clone, plan...)
		f.Kill(clone)
		noLog := copySwarmDir(f, original)
		f.Check(os.RemoveAll(filepath.Join(noLog, "raft")))
		f.WantExit(2, "uses another swarm directory", original, append(plan, "--dir", noLog)...)

		rejoinBroken(f, original, flags)
		wantDrainedAndLabeled(f, leader, original, drained)
		wantListenAddr(f, original, addr)

		f.Label(leader, others[1])
		f.Reinstall(others[1], leader)
		clean(f, leader)
		wantLabel(f, leader, others[1])
		f.WantRecovered(leader, acked)
	})
}

// TestStoppedManager recovers a sole manager whose dockerd is down, and so cannot report its
// directory. The recovery is refused from a copy and on another host, and succeeds at a new address.
func TestStoppedManager(t *testing.T) {
	e2e.OnOneEngine(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 0))
		acked := f.Secrets("m1", "acked", 3)
		f.Stop("m1")
		f.SetListenAddr("m1", f.Node("m1").Address.String()+":2377")

		wrong := []string{"--dir", copySwarmDir(f, "m1")}
		token := f.Plan("m1", wrong).Token
		f.WantExit(2, "uses another swarm directory", "m1", append([]string{"recover", "run", "--confirm", token}, wrong...)...)
		f.On("m1", "recover", "rollback", "--confirm", token)

		flags := []string{"--advertise-addr", "10.99.0.200"}
		token = f.Plan("m1", flags).Token
		uts := filepath.Join(f.Node("m1").Dir(), "uts")
		f.Check(e2e.SetHostname(uts, "elsewhere"))
		f.WantExit(3, "changed", "m1", append([]string{"recover", "run", "--confirm", token}, flags...)...)
		f.Check(e2e.SetHostname(uts, "m1"))
		f.RunRecovery("m1", token, flags, nil)
		wantListenAddr(f, "m1", "10.99.0.200:2377")
		f.WantSecrets("m1", acked)
	})
}

// copySwarmDir returns the path of a new copy of the node's swarm directory.
func copySwarmDir(f *e2e.Fixture, node string) string {
	f.Helper()
	dir := filepath.Join(f.TempDir(), "swarm")
	f.MustRun(exec.Command("cp", "-a", "--sparse=always", f.Node(node).SwarmDir(), dir))
	return dir
}

func wantListenAddr(f *e2e.Fixture, node, addr string) {
	f.Helper()
	if _, fields := f.EngineSettings(node); fields["ListenAddr"] != addr {
		f.Errorf("%s listens at %v, want %s", node, fields["ListenAddr"], addr)
	}
}
