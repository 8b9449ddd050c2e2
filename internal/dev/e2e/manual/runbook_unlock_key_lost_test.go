package manual_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookUnlockKeyLost: m3 is locked after a restart, the saved key is wrong, and m1 and m2 are
// running.
func runbookUnlockKeyLost(t *testing.T) {
	r := newRunbook(t, "unlock-key-lost", "m1", lab.Options{Managers: 3, Autolock: true})
	r.Populate("m1")
	r.AwaitLogs()
	r.WaitFor("m1 runs a task", func() bool { return r.Tasks("m1") == 1 })
	r.Kill("m3")
	r.Start("m3")
	then := r.UnlockKey()
	wrong := "SWMKEY-1-" + strings.Repeat("A", 43) + "\n"
	r.Write(r.Lab.UnlockKeyFile(), wrong)
	symptom(r, "m3", "docker node ls")
	symptom(r, "m3", "docker swarm unlock < "+r.Lab.UnlockKeyFile())
	_, code := r.Shell("m1", "swarmdr key check")
	if code != 4 {
		t.Errorf("the key at hand is right: exit %d", code)
	}
	r.Words["RECIPIENT"], r.Words["MANAGERS"], r.Words["OTHERS"] = r.Recipient, flags(r, "m3"), flags(r, "m2", "m3")
	r.At("What to do", "swarmdr key check").Said = []string{"current"}
	r.At("What to do", "swarmdr key unlock").Said = []string{"unlocked"}
	r.Hosts["each node"] = []string{"m1", "m2", "m3"}
	r.At("Verify the result", "swarmdr key check").Said = []string{"current"}
	r.Follow()
	wantManagers(r, "m1")
	r.WantKey("m1", true)
	if r.UnlockKey() == then {
		t.Error("the key was not rotated")
	}
	if kept, err := os.ReadFile(r.Lab.UnlockKeyFile() + ".~1~"); err != nil || string(kept) != wrong {
		t.Errorf("the key at hand was not kept: %v", err)
	}
	wantMode(r.Fixture, filepath.Join(r.Dir, "opened.key"), 0o600)
	if text, err := os.ReadFile(filepath.Join(r.Dir, "containers-m1.json")); err != nil || !strings.Contains(string(text), lab.TaskImage) {
		t.Errorf("what runs on m1 was not written down: %v\n%s", err, text)
	}
	wantMode(r.Fixture, r.Lab.UnlockKeyFile(), 0o600)
}

func wantMode(f *e2e.Fixture, path string, want os.FileMode) {
	f.Helper()
	info, err := os.Stat(path)
	f.Check(err)
	if info.Mode().Perm() != want {
		f.Errorf("%s has mode %o, want %o", path, info.Mode().Perm(), want)
	}
}
