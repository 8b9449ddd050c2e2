package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRollbackOfWhatWasCutOff kills a recovery in each step until a manager has joined, and rolls it
// back each time. At the end the swarm is unchanged, and works when the other managers return.
func TestRollbackOfWhatWasCutOff(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, labtest.Engines(t), autolockFirst, takeBackCut, "force-new-cluster", "rebuild")
}

func takeBackCut(t *testing.T, c swarmCase) {
	f, survivor, others, acked := oneOfThree(t, c)

	r := rollbackCut{f, survivor, f.recoverFlags(c, others)}
	r.takeBackAt("start", "", nil)
	r.takeBackAt("revive", "", nil)
	r.takeBackAt("compare", "", func(string) { f.kill(survivor) })
	r.takeBackAt("rejoin", others[0], r.refuseWithoutOld)
	f.wantNoPlainKey(survivor, c.autolock)

	f.start(others...)
	if c.autolock {
		f.unlockAll()
	}
	f.wantManagers(survivor)
	f.wantSecrets(survivor, acked)

	f.kill(survivor)
	f.destroy(others...)
	f.start(survivor, others[0])
	r.refuseAfter(others[1])
	f.wantManagers(survivor)
	f.wantSecrets(survivor, acked)
}

// TestRollbackOntoAFreshHost rolls back the restore of a snapshot on a fresh host, which must be empty
// again.
func TestRollbackOntoAFreshHost(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, labtest.Engines(t), autolockFirst, takeBackAllLost, "force-new-cluster", "rebuild")
}

func takeBackAllLost(t *testing.T, c swarmCase) {
	f, saved, others, acked := establish(t, c.lab(3, 0))
	f.backup(saved, "--mode", "hot")
	f.destroy(append(others, saved)...)
	f.start(saved)

	r := rollbackCut{f, saved, append(f.snapshotFlags(), f.recoverFlags(c, others)...)}
	for _, step := range []string{"start", "revive", "compare", "rejoin"} {
		target := ""
		if step == "rejoin" {
			target = others[0]
		}
		r.takeBackAt(step, target, nil)
		if state := r.swarmState(); state != "inactive" {
			t.Errorf("after %s: the fresh host is %s", step, state)
		}
		if _, err := os.Stat(filepath.Join(f.node(saved).SwarmDir(), "raft")); err == nil {
			t.Errorf("after %s: a log is left", step)
		}
	}
	f.start(others[0])
	r.refuseAfter(others[1])
	f.wantRecovered(saved, acked)
}

// rollbackCut is a recovery that is interrupted and rolled back.
type rollbackCut struct {
	*fixture
	host  string
	flags []string
}

// takeBackAt interrupts the recovery at a step, passes its token to then, and rolls it back twice.
func (r rollbackCut) takeBackAt(kind, target string, then func(token string)) {
	r.Helper()
	token := r.cutAt(kind, target)
	status := r.on(r.host, "recover", "status")
	if command := "swarmdr recover rollback --confirm " + token; !strings.Contains(status, command) {
		r.Errorf("cut off at %s: no %q in\n%s", kind, command, status)
	}
	if then != nil {
		then(token)
	}
	back := []string{"recover", "rollback", "--confirm", token}
	out := r.on(r.host, back...)
	if !strings.Contains(out, "rolled back at ") || !strings.Contains(out, "The recovered directory is kept as ") {
		r.Errorf("cut off at %s: no way back in\n%s", kind, out)
	}
	pid := r.node(r.host).PID()
	if again := r.on(r.host, back...); again != out || r.node(r.host).PID() != pid || pid == 0 {
		r.Errorf("cut off at %s: the second time, dockerd %d and now %d:\n%s\nand before:\n%s", kind, pid, r.node(r.host).PID(), again, out)
	}
	if left, err := filepath.Glob(r.node(r.host).SwarmDir() + ".swarmdr-[^u]*"); err != nil || len(left) > 0 {
		r.Errorf("cut off at %s: left beside: %v, %v", kind, left, err)
	}
}

// cutAt plans and runs a recovery, and kills it when it announces that step.
func (r rollbackCut) cutAt(kind, target string) (token string) {
	r.Helper()
	var p struct {
		Token string
		Steps []struct{ Kind, Target string }
	}
	r.decode(r.on(r.host, append([]string{"recover", "plan", "-o", "json"}, r.flags...)...), &p)
	step := 1 + slices.IndexFunc(p.Steps, func(s struct{ Kind, Target string }) bool { return s.Kind == kind && s.Target == target })
	if step == 0 {
		r.Fatalf("no step %s %s in %+v", kind, target, p)
	}
	killed := false
	said, err := r.runWatching(r.host, append([]string{"recover", "run", "--confirm", p.Token}, r.flags...), func(line string, run *os.Process) {
		if strings.HasPrefix(line, fmt.Sprintf("[%d/", step)) {
			killed = run.Kill() == nil
		}
	})
	if !killed {
		r.Fatalf("it did not come to %s %s: %v\n%s", kind, target, err, said)
	}
	return p.Token
}

// refuseWithoutOld damages, removes and restores the old directory. Meanwhile the rollback must be
// refused without touching dockerd.
func (r rollbackCut) refuseWithoutOld(token string) {
	r.Helper()
	found, err := filepath.Glob(r.node(r.host).SwarmDir() + ".swarmdr-old-*")
	if err != nil || len(found) != 1 {
		r.Fatalf("set aside: %v, %v", found, err)
	}
	aside, saved := found[0], filepath.Join(r.node(r.host).DataRoot(), "saved")
	pid := r.node(r.host).PID()
	r.check(os.Rename(aside, saved))
	r.wantExit(5, aside+" does not exist", r.host, "recover", "rollback", "--confirm", token)
	r.check(os.CopyFS(aside, os.DirFS(saved)))
	r.check(os.RemoveAll(filepath.Join(aside, "raft")))
	r.wantExit(5, "the old swarm directory is missing or has changed: "+aside, r.host, "recover", "rollback", "--confirm", token)
	if now := r.node(r.host).PID(); now != pid || pid == 0 {
		r.Errorf("dockerd was %d and is %d", pid, now)
	}
	r.check(os.RemoveAll(aside))
	r.check(os.Rename(saved, aside))
}

// refuseAfter interrupts the recovery at the second manager. The rollback must be refused, and the
// recovery must then complete.
func (r rollbackCut) refuseAfter(second string) {
	r.Helper()
	token := r.cutAt("rejoin", second)
	pid := r.node(r.host).PID()
	r.wantExit(3, "cannot roll back after managers have joined", r.host, "recover", "rollback", "--confirm", token)
	if status := r.on(r.host, "recover", "status"); strings.Contains(status, "recover rollback") {
		r.Errorf("it promises a way back:\n%s", status)
	}
	if now := r.node(r.host).PID(); now != pid || pid == 0 {
		r.Errorf("dockerd was %d and is %d", pid, now)
	}
	r.start(second)
	r.on(r.host, append([]string{"recover", "run", "--confirm", token}, r.flags...)...)
	r.wantExit(3, "cannot roll back", r.host, "recover", "rollback", "--confirm", token)
}

// swarmState returns the swarm state that dockerd reports.
func (r rollbackCut) swarmState() string {
	r.Helper()
	info, err := r.client(r.host).Info(r.Context(), client.InfoOptions{})
	r.check(err)
	return string(info.Info.Swarm.LocalNodeState)
}
