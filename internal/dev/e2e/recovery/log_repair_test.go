package recovery_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// These cases were observed on 20.10.24, 26.1.5 and 28.5.2. All three start after any other partial
// write.
func repairCases() []e2e.RepairCase {
	all := func(string) bool { return true }
	return []e2e.RepairCase{
		// "wal: max entry size limit exceeded", moby#46390
		{Name: "torn-file", Refuses: func(engine string) bool { return strings.HasPrefix(engine, "26.") }, Damage: e2e.TornFile, Flags: nil},
		// "state.commit 14 is out of range [44, 44]", moby#46825
		{Name: "commit-before-raft-snapshot", Refuses: all, Damage: e2e.CommitBehind, Flags: nil},
		// "irreparable WAL error: walpb: crc mismatch"
		{Name: "damaged", Refuses: all, Damage: e2e.Damaged, Flags: []string{"--accept-loss"}},
	}
}

// TestLogRepair recovers a sole manager from logs on which dockerd fails to start.
func TestLogRepair(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.OpenOnly, func(t *testing.T, c e2e.SwarmCase) { // the logs are generated, some with autolock
		f := e2e.NewFixture(t, c.Lab(1, 0))
		version := f.Node("m1").EngineVersion
		for i, m := range repairCases() {
			for j, lock := range []string{"open", "autolock"} {
				if e2e.InMatrix() || (i+j)%2 == 1 {
					t.Run(m.Name+"/"+lock, func(t *testing.T) { testLogRepair(f.With(t), m, version, j == 1) })
				}
			}
		}
	})
}

func testLogRepair(f *e2e.Fixture, c e2e.RepairCase, version string, autolock bool) {
	e := f.Plant(c, autolock)
	key := filepath.Join(f.TempDir(), "unlock.key")
	f.Write(key, e.UnlockKey+"\n")
	limit := e2e.WaitTimeout
	if c.Refuses(version) {
		limit = e2e.FailedStartTimeout
	}
	started := f.StartsWithin(limit, e.UnlockKey)
	if started == c.Refuses(version) {
		f.Errorf("dockerd started: %t", started)
	}
	if started {
		f.WantListed(e)
		return
	}
	flags := slices.Clone(c.Flags)
	if autolock {
		flags = append(flags, "--unlock-key-file", key)
	}
	if c.Name == "damaged" {
		f.WantExit(5, "the entries after the damage are lost", "m1", append([]string{"recover", "plan"}, flags[1:]...)...)
	}
	p := f.Plan("m1", flags)
	f.On("m1", append([]string{"recover", "run", "--confirm", p.Token}, flags...)...)
	f.WantListed(e)
	f.Check(f.Lab.Kill("m1"))
	if !f.StartsWithin(e2e.WaitTimeout, e.UnlockKey) {
		f.Error("dockerd does not start once more")
	}
}
