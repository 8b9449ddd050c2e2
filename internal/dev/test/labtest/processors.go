package labtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// admitted has the names of the running tests that have called AwaitProcessors.
var admitted sync.Map

// AwaitProcessors lets a test of make e2e start its swarm if fewer than four are running, or if the processors have time
// to spare. A running swarm costs time even while its test waits, so too many of them make the whole run slower. Later
// calls of the test and of its subtests do not wait.
func AwaitProcessors(t testing.TB) {
	t.Helper()
	const (
		minSwarms = 4
		maxWait   = 5 * time.Minute // the admitted tests may be waiting for this test's place in -parallel
	)
	if tier.Now() != tier.E2E || isAdmitted(t.Name()) {
		return
	}
	admitted.Store(t.Name(), true)
	t.Cleanup(func() { admitted.Delete(t.Name()) })
	turn, err := durable.Lock(context.Background(), filepath.Join(os.TempDir(), "swarmdr-tests.lock"))
	require.NoError(t, err)
	defer turn.Close()
	for deadline := time.Now().Add(maxWait); time.Now().Before(deadline); {
		if countSwarms(t) < minSwarms || hasIdleTime(t) {
			break
		}
	}
	registerSwarm(t)
}

func isAdmitted(name string) bool {
	for ; name != "."; name = path.Dir(name) {
		if _, found := admitted.Load(name); found {
			return true
		}
	}
	return false
}

// swarmLocks matches one file for each admitted test of any package. The file is locked until the test ends or is killed.
const swarmLocks = "swarmdr-swarm-*.lock"

func registerSwarm(t testing.TB) {
	file, err := os.CreateTemp("", swarmLocks)
	require.NoError(t, err)
	require.NoError(t, file.Close())
	lock, err := durable.Lock(context.Background(), file.Name())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, lock.Close()) })
}

// countSwarms also removes the files of the tests that have ended.
func countSwarms(t testing.TB) (count int) {
	noWait, cancel := context.WithCancel(context.Background())
	cancel()
	files, err := filepath.Glob(filepath.Join(os.TempDir(), swarmLocks))
	require.NoError(t, err)
	for _, file := range files {
		lock, err := durable.Lock(noWait, file)
		if errors.Is(err, durable.ErrLocked) {
			count++
			continue
		}
		require.NoError(t, err)
		require.NoError(t, errors.Join(os.Remove(file), lock.Close()))
	}
	return count
}

func hasIdleTime(t testing.TB) bool {
	const window, spare = 1500 * time.Millisecond, 0.05
	before := idleTime(t)
	time.Sleep(window)
	return (idleTime(t) - before).Seconds() >= spare*window.Seconds()*float64(runtime.NumCPU())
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
