package autopilot

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// removeJournal acts like `docker config rm`. The functions in also run at the same instant.
func removeJournal(s *fakeSwarm, also ...func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.configs, JournalName)
	for _, change := range also {
		change()
	}
}

// writeJournalOnly writes as an older version does, without updating the copy of the pause.
func writeJournalOnly(t *testing.T, s *fakeSwarm, pause *membership.Pause) {
	require.NoError(t, updateJournalOnce(t.Context(), s.store("m2"), func(j *membership.Journal) error {
		j.Pause = pause
		return nil
	}))
}

func wantPaused(t *testing.T, s *fakeSwarm, want bool) {
	t.Helper()
	j, err := ReadJournal(t.Context(), s.store("m1"))
	require.NoError(t, err)
	if got := j.Pause.Active(time.Now()); got != want {
		t.Errorf("paused: %t, want %t", got, want)
	}
}

func TestPauseSurvivesTheRemovalOfTheConfig(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		require.NoError(t, s.setPause())
		removeJournal(s) // before any agent has seen it
		s.replace()
		s.wantChanges()

		require.NoError(t, UpdateJournal(t.Context(), s.store("m1"), func(*membership.Journal) error { return nil }))
		wantPaused(t, s, true)
		require.NoError(t, UpdateJournal(t.Context(), s.store("m1"), func(j *membership.Journal) error { j.Pause = nil; return nil }))
		removeJournal(s)
		wantPaused(t, s, false)
	})
}

func TestPauseOfAnOlderVersion(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		s.start()
		for _, pause := range []*membership.Pause{{Until: time.Now().Add(time.Hour).UTC()}, nil} {
			writeJournalOnly(t, s, pause)
			wantPaused(t, s, pause != nil)
			s.wait(2 * time.Minute)
			removeJournal(s)
			wantPaused(t, s, pause != nil)
		}
	})
}

func TestRemovedJournal(t *testing.T) {
	for name, c := range map[string]struct {
		also     func(*fakeSwarm)
		restored bool
	}{
		"the leader restores it": {func(*fakeSwarm) {}, true},
		"a follower restores it": {func(s *fakeSwarm) { s.leader.config.Autopilot.Mode = "advise" }, true},
		"a pause has created a new config": {func(s *fakeSwarm) {
			s.putConfig(JournalName, map[string]string{journalLabel: `{"pause":{"until":"2000-01-01T00:00:00Z"}}`})
		}, true},
		"a recovery":      {func(s *fakeSwarm) { s.cluster.Labels = map[string]string{snapshot.TimelineLabel: "{}"} }, false},
		"another cluster": {func(s *fakeSwarm) { s.cluster.ID = "other" }, false},
		"an older disk":   {func(s *fakeSwarm) { s.cluster.Version-- }, false},
	} {
		t.Run(name, func(t *testing.T) {
			swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
				s.cluster.Version = 7
				s.replace()
				s.wait(2 * time.Minute)
				removeJournal(s, func() { c.also(s) })
				s.wait(3 * time.Minute)
				j := s.journal()
				if got := len(j.Events) == 4 && len(j.Replaced) == 1 && !j.LastReplacement.IsZero(); got != c.restored {
					t.Errorf("restored: %t, want %t: %+v", got, c.restored, j)
				}
			})
		})
	}
}

func TestJournalRemovedDuringAStep(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(_ *testing.T, s *fakeSwarm) {
		s.once("remove m3", func() error {
			s.once("read "+JournalName, func() error { removeJournal(s); return nil })
			return nil
		})
		s.replace()
		s.wantJournal("demote m3 done", "promote w1 done", "confirm w1 done", "remove m3 done")
	})
}
