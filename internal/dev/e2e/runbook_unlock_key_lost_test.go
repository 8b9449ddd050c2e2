package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookUnlockKeyLost: m3 is locked after a restart, the saved key is wrong, and m1 and m2 are
// running.
func runbookUnlockKeyLost(t *testing.T) {
	r := newRunbook(t, "unlock-key-lost", "m1", lab.Options{Managers: 3, Autolock: true})
	r.populate("m1")
	r.awaitLogs()
	r.waitFor("m1 runs a task", func() bool { return r.tasks("m1") == 1 })
	r.kill("m3")
	r.start("m3")
	then := r.unlockKey()
	wrong := "SWMKEY-1-" + strings.Repeat("A", 43) + "\n"
	r.write(r.lab.UnlockKeyFile(), wrong)
	r.symptom("m3", "docker node ls")
	r.symptom("m3", "docker swarm unlock < "+r.lab.UnlockKeyFile())
	_, code := r.shell("m1", "swarmdr key check")
	if code != 4 {
		t.Errorf("the key at hand is right: exit %d", code)
	}
	r.words["RECIPIENT"], r.words["MANAGERS"], r.words["OTHERS"] = r.recipient, r.flags("m3"), r.flags("m2", "m3")
	r.at("What to do", "swarmdr key check").said = []string{"current"}
	r.at("What to do", "swarmdr key unlock").said = []string{"unlocked"}
	r.hosts["each node"] = []string{"m1", "m2", "m3"}
	r.at("Verify the result", "swarmdr key check").said = []string{"current"}
	r.follow()
	r.wantManagers("m1")
	r.wantKey("m1", true)
	if r.unlockKey() == then {
		t.Error("the key was not rotated")
	}
	if kept, err := os.ReadFile(r.lab.UnlockKeyFile() + ".~1~"); err != nil || string(kept) != wrong {
		t.Errorf("the key at hand was not kept: %v", err)
	}
	r.wantMode(filepath.Join(r.dir, "opened.key"), 0o600)
	if text, err := os.ReadFile(filepath.Join(r.dir, "containers-m1.json")); err != nil || !strings.Contains(string(text), lab.TaskImage) {
		t.Errorf("what runs on m1 was not written down: %v\n%s", err, text)
	}
	r.wantMode(r.lab.UnlockKeyFile(), 0o600)
}

func (f *fixture) wantMode(path string, want os.FileMode) {
	f.Helper()
	info, err := os.Stat(path)
	f.check(err)
	if info.Mode().Perm() != want {
		f.Errorf("%s has mode %o, want %o", path, info.Mode().Perm(), want)
	}
}
