package recovery_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRollbackOfWhatWasCutOff kills a recovery in each step until a manager has joined, and rolls it
// back each time. At the end the swarm is unchanged, and works when the other managers return.
func TestRollbackOfWhatWasCutOff(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockFirst, takeBackCut, "force-new-cluster", "rebuild")
}

func takeBackCut(t *testing.T, c e2e.SwarmCase) {
	f, survivor, others, acked := oneOfThree(t, c)

	r := e2e.RollbackCut{Fixture: f, Host: survivor, Flags: f.RecoverFlags(c, others)}
	takeBackAt(r, "start", "", nil)
	takeBackAt(r, "revive", "", nil)
	takeBackAt(r, "compare", "", func(string) { f.Kill(survivor) })
	takeBackAt(r, "rejoin", others[0], func(token string) { refuseWithoutOld(r, token) })
	f.WantNoPlainKey(survivor, c.Autolock)

	f.Start(others...)
	if c.Autolock {
		f.UnlockAll()
	}
	f.WantManagers(survivor)
	f.WantSecrets(survivor, acked)

	f.Kill(survivor)
	f.Destroy(others...)
	f.Start(survivor, others[0])
	refuseAfter(r, others[1])
	f.WantManagers(survivor)
	f.WantSecrets(survivor, acked)
}

// TestRollbackOntoAFreshHost rolls back the restore of a snapshot on a fresh host, which must be empty
// again.
func TestRollbackOntoAFreshHost(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockFirst, takeBackAllLost, "force-new-cluster", "rebuild")
}

func takeBackAllLost(t *testing.T, c e2e.SwarmCase) {
	f, saved, others, acked := establish(t, c.Lab(3, 0))
	f.Backup(saved, "--mode", "hot")
	f.Destroy(append(others, saved)...)
	f.Start(saved)

	r := e2e.RollbackCut{Fixture: f, Host: saved, Flags: append(f.SnapshotFlags(), f.RecoverFlags(c, others)...)}
	for _, step := range []string{"start", "revive", "compare", "rejoin"} {
		target := ""
		if step == "rejoin" {
			target = others[0]
		}
		takeBackAt(r, step, target, nil)
		if state := swarmState(r); state != "inactive" {
			t.Errorf("after %s: the fresh host is %s", step, state)
		}
		if _, err := os.Stat(filepath.Join(f.Node(saved).SwarmDir(), "raft")); err == nil {
			t.Errorf("after %s: a log is left", step)
		}
	}
	f.Start(others[0])
	refuseAfter(r, others[1])
	f.WantRecovered(saved, acked)
}

// takeBackAt interrupts the recovery at a step, passes its token to then, and rolls it back twice.
func takeBackAt(r e2e.RollbackCut, kind, target string, then func(token string)) {
	r.Helper()
	token := r.CutAt(kind, target)
	status := r.On(r.Host, "recover", "status")
	if command := "swarmdr recover rollback --confirm " + token; !strings.Contains(status, command) {
		r.Errorf("cut off at %s: no %q in\n%s", kind, command, status)
	}
	if then != nil {
		then(token)
	}
	back := []string{"recover", "rollback", "--confirm", token}
	out := r.On(r.Host, back...)
	if !strings.Contains(out, "rolled back at ") || !strings.Contains(out, "The recovered directory is kept as ") {
		r.Errorf("cut off at %s: no way back in\n%s", kind, out)
	}
	pid := r.Node(r.Host).PID()
	if again := r.On(r.Host, back...); again != out || r.Node(r.Host).PID() != pid || pid == 0 {
		r.Errorf("cut off at %s: the second time, dockerd %d and now %d:\n%s\nand before:\n%s", kind, pid, r.Node(r.Host).PID(), again, out)
	}
	if left, err := filepath.Glob(r.Node(r.Host).SwarmDir() + ".swarmdr-[^u]*"); err != nil || len(left) > 0 {
		r.Errorf("cut off at %s: left beside: %v, %v", kind, left, err)
	}
}

// refuseWithoutOld damages, removes and restores the old directory. Meanwhile the rollback must be
// refused without touching dockerd.
func refuseWithoutOld(r e2e.RollbackCut, token string) {
	r.Helper()
	found, err := filepath.Glob(r.Node(r.Host).SwarmDir() + ".swarmdr-old-*")
	if err != nil || len(found) != 1 {
		r.Fatalf("kept directories: %v, %v", found, err)
	}
	aside, saved := found[0], filepath.Join(r.Node(r.Host).DataRoot(), "saved")
	pid := r.Node(r.Host).PID()
	r.Check(os.Rename(aside, saved))
	r.WantExit(5, aside+" does not exist", r.Host, "recover", "rollback", "--confirm", token)
	r.Check(os.CopyFS(aside, os.DirFS(saved)))
	r.Check(os.RemoveAll(filepath.Join(aside, "raft")))
	r.WantExit(5, "the old swarm directory is missing or has changed: "+aside, r.Host, "recover", "rollback", "--confirm", token)
	if now := r.Node(r.Host).PID(); now != pid || pid == 0 {
		r.Errorf("dockerd was %d and is %d", pid, now)
	}
	r.Check(os.RemoveAll(aside))
	r.Check(os.Rename(saved, aside))
}

// refuseAfter interrupts the recovery at the second manager. The rollback must be refused, and the
// recovery must then complete.
func refuseAfter(r e2e.RollbackCut, second string) {
	r.Helper()
	token := r.CutAt("rejoin", second)
	pid := r.Node(r.Host).PID()
	r.WantExit(3, "cannot roll back after managers have joined", r.Host, "recover", "rollback", "--confirm", token)
	if status := r.On(r.Host, "recover", "status"); strings.Contains(status, "recover rollback") {
		r.Errorf("it promises a way back:\n%s", status)
	}
	if now := r.Node(r.Host).PID(); now != pid || pid == 0 {
		r.Errorf("dockerd was %d and is %d", pid, now)
	}
	r.Start(second)
	r.On(r.Host, append([]string{"recover", "run", "--confirm", token}, r.Flags...)...)
	r.WantExit(3, "cannot roll back", r.Host, "recover", "rollback", "--confirm", token)
}

// swarmState returns the swarm state that dockerd reports.
func swarmState(r e2e.RollbackCut) string {
	r.Helper()
	info, err := r.Client(r.Host).Info(r.Context(), client.InfoOptions{})
	r.Check(err)
	return string(info.Info.Swarm.LocalNodeState)
}
