package e2e

import (
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// Timeouts that only keep a test from hanging. After a partition, the isolated manager may start a
// series of elections that it cannot win, of 10 to 20 s each. Even on an idle machine there may be no
// leader for 60 s.
const (
	WaitTimeout = tier.Timeout     // for an expected condition
	RunTimeout  = 10 * time.Minute // of a recovery or a rolling backup
	stopTimeout = 30 * time.Second // until a stopping dockerd is killed
)

// WaitFor polls slowly, because most conditions run commands and other tests need the processors.
func (f *Fixture) WaitFor(what string, ok func() bool) {
	f.Helper()
	require.Poll(f, 100*time.Millisecond, time.Second, what, ok)
}

// Soon polls quickly, for short-lived conditions.
func (f *Fixture) Soon(what string, ok func() bool) {
	f.Helper()
	f.Poll(time.Millisecond, what, ok)
}

// Poll calls ok at a fixed interval until it returns true, and fails the test after WaitTimeout.
func (f *Fixture) Poll(every time.Duration, what string, ok func() bool) {
	f.Helper()
	require.Poll(f, every, every, what, ok)
}
