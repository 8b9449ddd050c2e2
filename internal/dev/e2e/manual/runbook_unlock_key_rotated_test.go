package manual_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// runbookUnlockKeyRotated: m3 was down while the key was rotated.
func runbookUnlockKeyRotated(t *testing.T) {
	r := newRunbook(t, "unlock-key-rotated", "m3", lab.Options{Managers: 3, Autolock: true})
	r.AwaitLogs()
	backups(r)
	r.On("m1", "backup", "--mode", "hot")
	r.Check(r.Lab.Stop(r.Context(), 10*time.Second, "m3"))
	r.WaitFor("m1 sees that m3 is gone, and a leader", func() bool {
		_, _, code := r.Try("m1", "quorum")
		return code == 1
	})
	r.On("m1", "key", "rotate", "--replace-key-file", "--allow-missed",
		"--manager", "m2="+r.Node("m2").DockerHost(), "--manager", "m3="+r.Node("m3").DockerHost())
	r.Start("m3")
	symptom(r, "m3", "docker node ls")
	symptom(r, "m3", "docker swarm unlock < "+r.Lab.UnlockKeyFile())
	kept, err := filepath.Glob(r.Lab.UnlockKeyFile() + ".*")
	r.Check(err)
	if len(kept) != 1 {
		t.Fatalf("kept keys: %v", kept)
	}
	r.Words["OLDKEYFILE"] = filepath.Join(r.Dir, "old.key")
	r.At("What to do", "(umask 077 && swarmdr key open").Before = func() { fetchEscrow(r, "m1", kept[0]) }
	wrong := r.At("Confirm the problem", "swarmdr key check")
	wrong.Code, wrong.Said = 4, []string{"wrong"}
	snapshot := r.At("What to do", "swarmdr key check --snapshot")
	snapshot.Code, snapshot.Said = 3, []string{"older"}
	r.At("What to do", "swarmdr key unlock").After = func() {
		r.WaitFor("m3 takes the key that it missed", func() bool {
			_, _, code := r.Try("m3", "key", "check")
			return code == 0
		})
	}
	setsUp(r).Before = func() { // the managers of a lab share one key file
		r.Write(r.Lab.UnlockKeyFile(), r.Read(kept[0]))
		r.WantExit(4, "", "m3", "key", "check")
	}
	r.At("Verify the result", "swarmdr key check").Said = []string{"current"}
	r.Follow()
	wantManagers(r, "m3")
	r.WantKey("m3", true)
}

// fetchEscrow fetches the escrow of the old key from the manager that rotated it.
func fetchEscrow(r *e2e.Runbook, manager, keyFile string) {
	r.Helper()
	text, err := os.ReadFile(keyFile)
	r.Check(err)
	key, err := unlock.ParseKey(string(text))
	r.Check(err)
	sealed, err := os.ReadFile(filepath.Join(r.Node(manager).Dir(), "swarmdr", keyring.EscrowName(key)))
	r.Check(err)
	r.Write(filepath.Join(r.Dir, "unlock-key.age"), string(sealed))
}
