package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

func runbookTornWAL(t *testing.T) {
	oldest := labtest.Engines(t)[0] // 26: newer and older versions repair a torn file themselves
	t.Run("repairable", func(t *testing.T) { followTornWAL(t, oldest, "What to do/Repairable", tornFile, 8) })
	t.Run("a commit too far", func(t *testing.T) { followTornWAL(t, "", "What to do/Repairable", commitBehind, 8) })
	t.Run("damaged", func(t *testing.T) {
		followTornWAL(t, "", "What to do/Damaged, and the log goes further", damaged, 5)
	})
	t.Run("behind a snapshot", followBehindSnapshot)
}

func followTornWAL(t *testing.T, dockerd, section string, damage func(*swarmgen.Swarm) swarmgen.Expect, before int) {
	r := newRunbook(t, "torn-wal", "m1", lab.Options{Dockerd: dockerd})
	r.backups()
	r.backup("m1", "--mode", "hot")
	e := r.plant(repairCase{damage: damage}, true)
	r.unlockedBy(e.UnlockKey)
	if r.starts(e.UnlockKey) {
		t.Fatal("dockerd starts on it")
	}
	r.followTorn(section, before)
	r.wantListed(e)
	r.takeBackTorn(before)
}

// followBehindSnapshot: m1's log is damaged in the middle of an entry that a snapshot contains.
func followBehindSnapshot(t *testing.T) {
	r := newRunbook(t, "torn-wal", "m1", lab.Options{Autolock: true})
	r.backups()
	r.secrets("m1", "before", 3)
	end := len(r.written())
	r.mustShell("head -c 100000 /dev/zero | docker secret create large -")
	acked := r.secrets("m1", "behind", 3)
	r.on("m1", "backup", "--mode", "hot")
	key := r.unlockKey()
	r.kill("m1")
	data := r.written()
	data[end+50_000] ^= 1
	r.check(os.WriteFile(r.segment(), data, 0o600))
	if r.starts(key) {
		t.Fatal("dockerd starts on it")
	}
	r.followTorn("What to do/Damaged, and the snapshot goes further", 5)
	r.wantSecrets("m1", acked)
	r.wantKey("m1", true)
	r.takeBackTorn(5)
}

// followTorn follows the instructions for a log whose check gives that exit code.
func (r *runbook) followTorn(section string, before int) {
	r.Helper()
	r.symptom("m1", "docker info; cat "+r.node("m1").LogFile())
	want := map[int]string{5: "wal-damaged", 8: "wal-torn"}[before]
	if causes := r.causes("m1", "status"); len(causes) == 0 || causes[0].Code != want {
		r.Errorf("causes %+v, want %s", causes, want)
	}
	r.at("Confirm the problem", "swarmdr log verify").code = before
	sections := []string{"Confirm the problem", section, "Verify the result"}
	if before == 5 {
		sections = []string{"Confirm the problem", "What to do/Damaged", section, "Verify the result"}
	}
	r.follow(sections...)
}

// takeBackTorn rolls back, and checks that the old log is unchanged.
func (r *runbook) takeBackTorn(before int) {
	r.Helper()
	r.follow("Roll back")
	r.wantPrinted("m1", []string{"recover", "status"}, "rolled back")
	if out, code := r.shell("m1", "swarmdr log verify"); code != before {
		r.Errorf("the old log is not back: exit %d\n%s", code, out)
	}
}

// segment returns m1's only WAL segment.
func (r *runbook) segment() string {
	r.Helper()
	found, err := filepath.Glob(filepath.Join(r.node("m1").SwarmDir(), "raft", "wal-v3-encrypted", "*.wal"))
	r.check(err)
	if len(found) != 1 {
		r.Fatalf("segments %v", found)
	}
	return found[0]
}

// written returns the written part of the segment.
func (r *runbook) written() []byte {
	r.Helper()
	data, err := os.ReadFile(r.segment())
	r.check(err)
	return bytes.TrimRight(data, "\x00")
}

// unlockedBy has the configuration of m1 name this unlock key.
func (r *runbook) unlockedBy(key string) {
	r.Helper()
	path := filepath.Join(r.dir, "planted.key")
	r.write(path, key+"\n")
	r.configure("m1", "unlock_key_file: "+path+"\n")
}
