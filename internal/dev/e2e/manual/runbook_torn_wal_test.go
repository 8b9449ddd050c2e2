package manual_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

func runbookTornWAL(t *testing.T) {
	oldest := labtest.Engines(t)[0] // 26: newer and older versions repair a torn file themselves
	t.Run("repairable", func(t *testing.T) { followTornWAL(t, oldest, "What to do/Repairable", e2e.TornFile, 8) })
	t.Run("a commit too far", func(t *testing.T) { followTornWAL(t, "", "What to do/Repairable", e2e.CommitBehind, 8) })
	t.Run("damaged", func(t *testing.T) {
		followTornWAL(t, "", "What to do/Damaged, and the log goes further", e2e.Damaged, 5)
	})
	t.Run("behind a snapshot", followBehindSnapshot)
}

func followTornWAL(t *testing.T, dockerd, section string, damage func(*swarmgen.Swarm) swarmgen.Expect, before int) {
	r := newRunbook(t, "torn-wal", "m1", lab.Options{Dockerd: dockerd})
	backups(r)
	r.Backup("m1", "--mode", "hot")
	e := r.Plant(e2e.RepairCase{Damage: damage}, true)
	unlockedBy(r, e.UnlockKey)
	if r.Starts(e.UnlockKey) {
		t.Fatal("dockerd starts on it")
	}
	followTorn(r, section, before)
	r.WantListed(e)
	takeBackTorn(r, before)
}

// followBehindSnapshot: m1's log is damaged in the middle of an entry that a snapshot contains.
func followBehindSnapshot(t *testing.T) {
	r := newRunbook(t, "torn-wal", "m1", lab.Options{Autolock: true})
	backups(r)
	r.Secrets("m1", "before", 3)
	end := len(written(r))
	mustShell(r, "head -c 100000 /dev/zero | docker secret create large -")
	acked := r.Secrets("m1", "behind", 3)
	r.On("m1", "backup", "--mode", "hot")
	key := r.UnlockKey()
	r.Kill("m1")
	data := written(r)
	data[end+50_000] ^= 1
	r.Check(os.WriteFile(segment(r), data, 0o600))
	if r.Starts(key) {
		t.Fatal("dockerd starts on it")
	}
	followTorn(r, "What to do/Damaged, and the snapshot goes further", 5)
	r.WantSecrets("m1", acked)
	r.WantKey("m1", true)
	takeBackTorn(r, 5)
}

// followTorn follows the instructions for a log whose check gives that exit code.
func followTorn(r *e2e.Runbook, section string, before int) {
	r.Helper()
	symptom(r, "m1", "docker info; cat "+r.Node("m1").LogFile())
	want := map[int]string{5: "wal-damaged", 8: "wal-torn"}[before]
	if causes := causes(r.Fixture, "m1", "status"); len(causes) == 0 || causes[0].Code != want {
		r.Errorf("causes %+v, want %s", causes, want)
	}
	r.At("Confirm the problem", "swarmdr log verify").Code = before
	sections := []string{"Confirm the problem", section, "Verify the result"}
	if before == 5 {
		sections = []string{"Confirm the problem", "What to do/Damaged", section, "Verify the result"}
	}
	r.Follow(sections...)
}

// takeBackTorn rolls back, and checks that the old log is unchanged.
func takeBackTorn(r *e2e.Runbook, before int) {
	r.Helper()
	r.Follow("Roll back")
	r.WantPrinted("m1", []string{"recover", "status"}, "rolled back")
	if out, code := r.Shell("m1", "swarmdr log verify"); code != before {
		r.Errorf("the old log is not back: exit %d\n%s", code, out)
	}
}

// segment returns m1's only WAL segment.
func segment(r *e2e.Runbook) string {
	r.Helper()
	found, err := filepath.Glob(filepath.Join(r.Node("m1").SwarmDir(), "raft", "wal-v3-encrypted", "*.wal"))
	r.Check(err)
	if len(found) != 1 {
		r.Fatalf("segments %v", found)
	}
	return found[0]
}

// written returns the written part of the segment.
func written(r *e2e.Runbook) []byte {
	r.Helper()
	data, err := os.ReadFile(segment(r))
	r.Check(err)
	return bytes.TrimRight(data, "\x00")
}

// unlockedBy has the configuration of m1 name this unlock key.
func unlockedBy(r *e2e.Runbook, key string) {
	r.Helper()
	path := filepath.Join(r.Dir, "planted.key")
	r.Write(path, key+"\n")
	configure(r, "m1", "unlock_key_file: "+path+"\n")
}
