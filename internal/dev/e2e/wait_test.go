package e2e

import (
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// Timeouts that only keep a test from hanging. After a partition the manager that was
// alone may call one election after another, of 10 to 20 s each, that it cannot win:
// 60 s without a leader were seen, on a machine with nothing else to do.
const (
	waitTimeout = tier.Patience    // for what has to come
	runTimeout  = 10 * time.Minute // of a recovery or a rolling backup
	stopTimeout = 30 * time.Second // until dockerd is killed that was asked to end
)

// waitFor polls slowly, because most conditions run commands and other tests need the processors.
func (f *fixture) waitFor(what string, ok func() bool) {
	f.Helper()
	require.Poll(f, 100*time.Millisecond, time.Second, what, ok)
}

// soon is for what may be over in the blink of an eye.
func (f *fixture) soon(what string, ok func() bool) {
	f.Helper()
	f.poll(time.Millisecond, what, ok)
}

func (f *fixture) poll(every time.Duration, what string, ok func() bool) {
	f.Helper()
	require.Poll(f, every, every, what, ok)
}
