package agent

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
)

// TestRewindOnAnotherManager is about a manager that has not left yet. Its quorum is lost since the one before it has.
func TestRewindOnAnotherManager(t *testing.T) {
	for name, c := range map[string]struct {
		peer    *health.Local
		lostFor time.Duration
		want    bool
	}{
		"a rewind":          {&health.Local{Rewinding: true}, time.Minute, true},
		"a rewind hangs":    {&health.Local{Rewinding: true}, rewindTimeout + time.Minute, false},
		"no rewind":         {&health.Local{}, time.Minute, false},
		"no agent can tell": {nil, time.Minute, false},
	} {
		s := &sentry{a: newRig(t).agent(), started: time.Now().Add(-time.Hour)}
		s.latest.Store(&standing.Record{Presence: replacement.Presence{Seen: time.Now().Add(-c.lostFor)}})
		if got := s.mayBeRewound([]health.Member{{Self: true}, {Local: c.peer}}); got != c.want {
			t.Errorf("%s: the alarm is held back: %v, want %v", name, got, c.want)
		}
	}
}
