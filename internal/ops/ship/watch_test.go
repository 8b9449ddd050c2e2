package ship

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestWatchReportsWrites runs on the real clock, because it waits for inotify.
func TestWatchReportsWrites(t *testing.T) {
	dir, changed := t.TempDir(), make(chan struct{})
	ctx, cancel := context.WithTimeout(t.Context(), tier.Timeout)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { New(Options{}).watch(ctx, dir, changed) })
	<-changed // The first report follows the start of the watch.
	select {
	case <-changed:
		t.Fatal("a change was reported without a write")
	case <-time.After(4 * watchInterval):
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "0.wal"), []byte("entry"), 0o600))
	select {
	case <-changed:
	case <-ctx.Done():
		t.Fatal("the write was not reported")
	}
}
