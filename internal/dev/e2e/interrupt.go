package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// HeldPath returns the path of the file that keeps the host's dockerd stopped during a recovery.
func (f *Fixture) HeldPath(name string) string {
	return filepath.Join(f.Node(name).Dir(), "swarmdr", "held.json")
}

// IsHeld reports whether the file at HeldPath exists.
func (f *Fixture) IsHeld(name string) bool {
	_, err := os.Stat(f.HeldPath(name))
	return err == nil
}

// killFrom runs the command and kills it in the first step at or after from. It returns that step, or
// 0 if the command exited first.
func (f *Fixture) killFrom(node string, from int, args []string) int {
	f.Helper()
	killed := 0
	said, err := f.RunWatching(node, args, func(line string, run *os.Process) {
		step := 0
		if _, err := fmt.Sscanf(line, "[%d/", &step); err != nil || step < from || killed > 0 {
			return
		}
		time.Sleep(time.Duration(rand.IntN(150)) * time.Millisecond)
		if run.Kill() == nil {
			killed = step
		}
	})
	if strings.Contains(said, "services need attention") && killed == 0 { // it has finished
		f.RestartOldGossips(f.On(node, "recover", "status"))
		f.On(node, args...) // fails the test unless the repeated run exits with code 0
	} else if killed == 0 && err != nil {
		f.Fatalf("before step %d: %v\n%s", from, err, said)
	}
	return killed
}

// WantNoPlainKey looks for a plaintext node key next to the swarm directory.
func (f *Fixture) WantNoPlainKey(node string, autolock bool) {
	f.Helper()
	if !autolock {
		return
	}
	keys, err := filepath.Glob(filepath.Join(f.Node(node).DataRoot(), "swarm*", "certificates", "swarm-node.key"))
	if err != nil || len(keys) < 2 {
		f.Fatalf("node keys: %v, %v", keys, err)
	}
	for _, path := range keys {
		if data, err := os.ReadFile(path); err != nil || !strings.Contains(string(data), "ENCRYPTED") {
			f.Errorf("%s lies in clear: %v", path, err)
		}
	}
}

// RollbackCut is a recovery that is interrupted and rolled back.
type RollbackCut struct {
	*Fixture
	Host  string
	Flags []string
}

// CutAt plans and runs a recovery, and kills it when it announces that step.
func (r RollbackCut) CutAt(kind, target string) (token string) {
	r.Helper()
	var p struct {
		Token string
		Steps []struct{ Kind, Target string }
	}
	r.Decode(r.On(r.Host, append([]string{"recover", "plan", "-o", "json"}, r.Flags...)...), &p)
	step := 1 + slices.IndexFunc(p.Steps, func(s struct{ Kind, Target string }) bool { return s.Kind == kind && s.Target == target })
	if step == 0 {
		r.Fatalf("no step %s %s in %+v", kind, target, p)
	}
	killed := false
	said, err := r.RunWatching(r.Host, append([]string{"recover", "run", "--confirm", p.Token}, r.Flags...), func(line string, run *os.Process) {
		if strings.HasPrefix(line, fmt.Sprintf("[%d/", step)) {
			killed = run.Kill() == nil
		}
	})
	if !killed {
		r.Fatalf("it did not come to %s %s: %v\n%s", kind, target, err, said)
	}
	return p.Token
}

// KillEach plans with these flags, and kills and resumes the run in each step until it completes.
func (f *Fixture) KillEach(node string, flags []string) {
	f.Helper()
	plan := f.Plan(node, flags)
	run := append([]string{"recover", "run", "--confirm", plan.Token}, flags...)
	for step := f.killFrom(node, 1, run); step > 0; {
		step = f.killFrom(node, step+1, run)
	}
	f.On(node, run...)
}
