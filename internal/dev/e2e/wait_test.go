package e2e

import (
	"context"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// Limits that only keep a test from hanging. After a partition the manager that was
// alone may call one election after another, of 10 to 20 s each, that it cannot win:
// 60 s without a leader were seen, on a machine with nothing else to do.
const (
	longestWait = tier.Patience    // for what has to come
	longestRun  = 10 * time.Minute // of a recovery or a rolling backup
	longestStop = 30 * time.Second // until dockerd is killed that was asked to end
)

// eventually polls until ok or the longest time has passed, ever more rarely: what is polled
// are mostly commands, and other tests need the processors.
func (f *fixture) eventually(what string, ok func() bool) {
	f.Helper()
	f.pollFor(100*time.Millisecond, time.Second, what, ok)
}

// soon is for what may be over in the blink of an eye.
func (f *fixture) soon(what string, ok func() bool) {
	f.Helper()
	f.poll(time.Millisecond, what, ok)
}

func (f *fixture) poll(every time.Duration, what string, ok func() bool) {
	f.Helper()
	f.pollFor(every, every, what, ok)
}

func (f *fixture) pollFor(first, last time.Duration, what string, ok func() bool) {
	f.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(f.Context()), longestWait) // also in a clean-up
	defer cancel()
	for every := first; !ok(); every = min(every*5/4, last) {
		select {
		case <-ctx.Done():
			f.Fatalf("not within %v: %s", longestWait, what)
		case <-time.After(every):
		}
	}
}
