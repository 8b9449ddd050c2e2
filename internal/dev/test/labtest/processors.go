package labtest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// admitted has the tests that have passed AwaitProcessors.
var admitted sync.Map

// AwaitProcessors lets the tests of make e2e start their swarms one after the other, whenever the processors have time
// to spare. A running swarm costs time even while its test waits, so too many of them make the whole run slower. Only
// the first call of a test waits.
func AwaitProcessors(t testing.TB) {
	t.Helper()
	const (
		window  = 1500 * time.Millisecond
		spare   = 0.05
		maxWait = time.Minute // other work on the machine must not stop the tests
	)
	if _, again := admitted.LoadOrStore(t, true); again || tier.Now() != tier.E2E {
		return
	}
	turn, err := durable.Lock(context.Background(), filepath.Join(os.TempDir(), "swarmdr-tests.lock"))
	require.NoError(t, err)
	defer turn.Close()
	for deadline := time.Now().Add(maxWait); time.Now().Before(deadline); {
		before := idleTime(t)
		time.Sleep(window)
		if (idleTime(t) - before).Seconds() >= spare*window.Seconds()*float64(runtime.NumCPU()) {
			return
		}
	}
}

// idleTime returns the sum for all processors since the boot.
func idleTime(t testing.TB) time.Duration {
	text, err := os.ReadFile("/proc/uptime")
	require.NoError(t, err)
	var up, idle float64
	_, err = fmt.Sscan(string(text), &up, &idle)
	require.NoError(t, err)
	return time.Duration(idle * float64(time.Second))
}
