package agent

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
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

// The agent of a manager with a failed disk still answers, so its peers may leave the alarm to it.
// A directory in place of the certificate stands in for the disk's error.
func TestUnreadableCertificateIsNoRewind(t *testing.T) {
	s := &sentry{a: newRig(t).agent(), started: time.Now().Add(-time.Hour)}
	s.latest.Store(&standing.Record{Presence: replacement.Presence{Seen: time.Now().Add(-time.Minute)}})
	s.a.roster.Set([]rpc.Peer{{NodeID: "a"}, {NodeID: "b"}, {NodeID: "c"}})
	s.a.dir = t.TempDir()
	if !s.mayBeRewound(nil) {
		t.Error("a manager that has just left its swarm raises an alarm")
	}
	require.NoError(t, os.MkdirAll(filepath.Join(s.a.dir, nodecert.CertFile), 0o700))
	if s.mayBeRewound(nil) {
		t.Error("a manager that cannot read its certificate holds its alarms back")
	}
}
