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
	waitTimeout = tier.Timeout     // for an expected condition
	runTimeout  = 10 * time.Minute // of a recovery or a rolling backup
	stopTimeout = 30 * time.Second // until a stopping dockerd is killed
)

// waitFor polls slowly, because most conditions run commands and other tests need the processors.
func (f *fixture) waitFor(what string, ok func() bool) {
	f.Helper()
	require.Poll(f, 100*time.Millisecond, time.Second, what, ok)
}

// soon polls quickly, for short-lived conditions.
func (f *fixture) soon(what string, ok func() bool) {
	f.Helper()
	f.poll(time.Millisecond, what, ok)
}

func (f *fixture) poll(every time.Duration, what string, ok func() bool) {
	f.Helper()
	require.Poll(f, every, every, what, ok)
}
