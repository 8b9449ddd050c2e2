package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

func TestOrderOfFallbacks(t *testing.T) {
	const limit = 5 * time.Second
	timeout := failedPause{Limit: limit, Estimate: 4 * time.Second}
	for name, test := range map[string]struct {
		seconds         []float64 // by fallback
		failed, earlier failedPause
		want            fallback
	}{
		"all fits":                      {seconds: []float64{5, 1, 1, 0, 1}, want: allFiles},
		"a large log":                   {seconds: []float64{9, 1, 1, 0, 1}, want: changedFiles},
		"large new files":               {seconds: []float64{9, 9, 1, 0, 1}, want: allDatabases},
		"a large SQLite":                {seconds: []float64{9, 9, 9, 1, 9}, want: readerLock},
		"a large busy file":             {seconds: []float64{9, 9, 9, 9, 1}, want: recognizedDatabases},
		"a large server":                {seconds: []float64{9, 9, 9, 9, 9}, want: nothingFits},
		"no database":                   {seconds: []float64{9, 9}, want: nothingFits},
		"a timeout":                     {seconds: []float64{4, 3.9, 1, 1, 1}, failed: timeout, want: allDatabases},
		"a timeout of the database":     {seconds: []float64{4, 4, 4, 4, 4}, failed: timeout, want: nothingFits},
		"an earlier timeout":            {seconds: []float64{4, 1, 1, 1, 1}, earlier: timeout, want: changedFiles},
		"the data has shrunk since":     {seconds: []float64{2, 1, 1, 1, 1}, earlier: timeout, want: allFiles},
		"nothing smaller would protect": {seconds: []float64{4, 4, 4, 4, 1}, earlier: timeout, want: allFiles},
		"the limit was raised since":    {seconds: []float64{4, 0, 0, 0, 0}, earlier: failedPause{Limit: time.Second, Estimate: time.Second}, want: allFiles},
	} {
		estimates := map[fallback]time.Duration{}
		for i, seconds := range test.seconds {
			estimates[fallback(i)] = time.Duration(seconds * float64(time.Second))
		}
		if got := chooseFallback(estimates, limit, test.failed, test.earlier); got != test.want {
			t.Errorf("%s: got the fallback %d, want %d", name, got, test.want)
		}
	}
}

func TestReaderLockOpensOnlyTheListedFile(t *testing.T) {
	dir := t.TempDir()
	require.WriteFile(t, dir+"/listed", "")
	require.WriteFile(t, dir+"/other", "")
	require.NoError(t, os.Symlink("listed", dir+"/link"))
	require.NoError(t, unix.Mkfifo(dir+"/pipe", 0o600))
	all, err := list(dir, func(string) bool { return false })
	require.NoError(t, err)
	for name, listed := range map[string]string{"other": "listed", "link": "listed", "pipe": "pipe"} {
		if _, err := lockAsReader(t.Context(), filepath.Join(dir, name), all.entries[filepath.Join(dir, listed)].id, time.Now()); err == nil {
			t.Errorf("%s was locked", name)
		}
	}
}

// The test claims reflinks for tmpfs, which stands for a NOCOW file on btrfs.
func TestImpossibleReflinkKeepsTheReserve(t *testing.T) {
	tier.NeedRoot(t)
	disk := t.TempDir()
	require.NoError(t, unix.Mount("tmpfs", disk, "tmpfs", 0, "size=270M"))
	defer func() { require.NoError(t, unix.Unmount(disk, 0)) }()
	for size, fits := range map[int]bool{1 << 20: true, 10 << 20: false} {
		require.WriteFile(t, disk+"/app/file", string(make([]byte, size)))
		require.NoError(t, os.RemoveAll(disk+"/data"))
		l := &localCopy{liveCopy: &liveCopy{}, dir: disk, hasReflinks: true}
		l.path = disk + "/app"
		in := instant{backup: &backup{worker: &worker{}}}
		err := in.stageAll(t.Context(), []*localCopy{l})
		if (err == nil) != fits || pathExists(disk+"/data/file") != fits {
			t.Errorf("the copy of %d bytes returned %v", size, err)
		}
	}
}
