package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestClonedManager refuses to replace a manager from a clone of its host. Then it replaces
// the original and a reinstalled manager, which keep their settings.
func TestClonedManager(t *testing.T) {
	onOldestAndNewest(t, true, func(t *testing.T, c swarmCase) {
		f, leader, others, acked := establish(t, c.lab(3, 1))
		original, clone := others[0], "w1"
		addr := f.node(original).Address.String() + ":2377"
		drained := f.drainAndLabel(leader, original)
		f.awaitLogs()
		f.stop(original)
		f.destroy(clone)
		f.run(exec.Command("cp", "-a", f.node(original).SwarmDir(), f.node(clone).SwarmDir()))
		f.setListenAddr(original, addr)
		f.start(original, clone)
		f.unlock(original)
		f.wantManagers(leader)

		flags := append(f.managerFlags([]string{leader}), "--replace", original)
		plan := append([]string{"recover", "plan"}, flags...)
		f.wantExit(3, "clone of another manager: node "+f.nodeID(original)+" is running as "+original+" at "+addr, clone, plan...)
		f.kill(clone)
		noLog := f.copySwarmDir(original)
		f.check(os.RemoveAll(filepath.Join(noLog, "raft")))
		f.wantExit(2, "uses another swarm directory", original, append(plan, "--dir", noLog)...)

		f.rejoinBroken(original, flags)
		f.wantDrainedAndLabeled(leader, original, drained)
		f.wantListenAddr(original, addr)

		f.label(leader, others[1])
		f.reinstall(others[1], leader)
		f.clean(leader)
		f.wantLabel(leader, others[1])
		f.wantRecovered(leader, acked)
	})
}

// TestStoppedManager recovers a sole manager whose dockerd is down, and so cannot report its
// directory. The recovery is refused from a copy and on another host, and succeeds at a new address.
func TestStoppedManager(t *testing.T) {
	onOldestAndNewest(t, true, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(1, 0))
		acked := f.secrets("m1", "acked", 3)
		f.stop("m1")
		f.setListenAddr("m1", f.node("m1").Address.String()+":2377")

		wrong := []string{"--dir", f.copySwarmDir("m1")}
		token := f.plan("m1", wrong).Token
		f.wantExit(2, "uses another swarm directory", "m1", append([]string{"recover", "run", "--confirm", token}, wrong...)...)
		f.on("m1", "recover", "rollback", "--confirm", token)

		flags := []string{"--advertise-addr", "10.99.0.200"}
		token = f.plan("m1", flags).Token
		uts := filepath.Join(f.node("m1").Dir(), "uts")
		f.check(setHostname(uts, "elsewhere"))
		f.wantExit(3, "changed", "m1", append([]string{"recover", "run", "--confirm", token}, flags...)...)
		f.check(setHostname(uts, "m1"))
		f.runRecovery("m1", token, flags, nil)
		f.wantListenAddr("m1", "10.99.0.200:2377")
		f.wantSecrets("m1", acked)
	})
}

// copySwarmDir returns the path of a new copy of the node's swarm directory.
func (f *fixture) copySwarmDir(node string) string {
	f.Helper()
	dir := filepath.Join(f.TempDir(), "swarm")
	f.run(exec.Command("cp", "-a", "--sparse=always", f.node(node).SwarmDir(), dir))
	return dir
}

func (f *fixture) engineSettings(node string) (path string, fields map[string]any) {
	f.Helper()
	path = filepath.Join(f.node(node).SwarmDir(), "docker-state.json")
	f.decode(f.read(path), &fields)
	return path, fields
}

// setListenAddr gives a stopped manager the setting of --listen-addr.
func (f *fixture) setListenAddr(node, addr string) {
	f.Helper()
	path, fields := f.engineSettings(node)
	fields["ListenAddr"] = addr
	text, err := json.Marshal(fields)
	f.check(err)
	f.write(path, string(text))
}

func (f *fixture) wantListenAddr(node, addr string) {
	f.Helper()
	if _, fields := f.engineSettings(node); fields["ListenAddr"] != addr {
		f.Errorf("%s listens at %v, want %s", node, fields["ListenAddr"], addr)
	}
}
