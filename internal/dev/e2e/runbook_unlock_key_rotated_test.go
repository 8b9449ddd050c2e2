package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// runbookUnlockKeyRotated: m3 was down while the key was rotated.
func runbookUnlockKeyRotated(t *testing.T) {
	r := newRunbook(t, "unlock-key-rotated", "m3", lab.Options{Managers: 3, Autolock: true})
	r.awaitLogs()
	r.backups()
	r.on("m1", "backup", "--mode", "hot")
	r.check(r.lab.Stop(r.Context(), 10*time.Second, "m3"))
	r.waitFor("m1 sees that m3 is gone, and a leader", func() bool {
		_, _, code := r.try("m1", "quorum")
		return code == 1
	})
	r.on("m1", "key", "rotate", "--replace-key-file", "--allow-missed",
		"--manager", "m2="+r.node("m2").DockerHost(), "--manager", "m3="+r.node("m3").DockerHost())
	r.start("m3")
	r.symptom("m3", "docker node ls")
	r.symptom("m3", "docker swarm unlock < "+r.lab.UnlockKeyFile())
	kept, err := filepath.Glob(r.lab.UnlockKeyFile() + ".*")
	r.check(err)
	if len(kept) != 1 {
		t.Fatalf("kept keys: %v", kept)
	}
	r.words["OLDKEYFILE"] = filepath.Join(r.dir, "old.key")
	r.at("What to do", "(umask 077 && swarmdr key open").before = func() { r.fetchEscrow("m1", kept[0]) }
	wrong := r.at("Confirm the problem", "swarmdr key check")
	wrong.code, wrong.said = 4, []string{"wrong"}
	snapshot := r.at("What to do", "swarmdr key check --snapshot")
	snapshot.code, snapshot.said = 3, []string{"older"}
	r.at("What to do", "swarmdr key unlock").after = func() {
		r.waitFor("m3 takes the key that it missed", func() bool {
			_, _, code := r.try("m3", "key", "check")
			return code == 0
		})
	}
	r.setsUp().before = func() { // the managers of a lab share one key file
		r.write(r.lab.UnlockKeyFile(), r.read(kept[0]))
		r.wantExit(4, "", "m3", "key", "check")
	}
	r.at("Verify the result", "swarmdr key check").said = []string{"current"}
	r.follow()
	r.wantManagers("m3")
	r.wantKey("m3", true)
}

// fetchEscrow fetches the escrow of the old key from the manager that rotated it.
func (r *runbook) fetchEscrow(manager, keyFile string) {
	r.Helper()
	text, err := os.ReadFile(keyFile)
	r.check(err)
	key, err := unlock.ParseKey(string(text))
	r.check(err)
	sealed, err := os.ReadFile(filepath.Join(r.node(manager).Dir(), "swarmdr", keyring.EscrowName(key)))
	r.check(err)
	r.write(filepath.Join(r.dir, "unlock-key.age"), string(sealed))
}
