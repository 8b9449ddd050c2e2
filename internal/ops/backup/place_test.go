package backup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

// mebibytes returns the disk space that a test snapshot needs.
func mebibytes(n uint64) snapshot.DiskSpace {
	return snapshot.DiskSpace{Copy: 1 << 20, Archive: n << 20}
}

// fullDisk returns a directory on a file system with less than minFreeSpace free.
func fullDisk(t *testing.T) string {
	t.Helper()
	tier.NeedRoot(t)
	dir := t.TempDir()
	require.NoError(t, unix.Mount("tmpfs", dir, "tmpfs", 0, "size=8m"))
	t.Cleanup(func() {
		if err := unix.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	return dir
}

func unwritable(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	return filepath.Join(path, "spool")
}

// A snapshot goes into the spool if it fits, and otherwise into the first store that accepts it.
func TestFirstPlace(t *testing.T) {
	spool, bucket := t.TempDir(), snapshottest.NewMem()
	for _, c := range []struct {
		what, spool string
		stores      []snapshot.Store
		need        uint64
		want        string
	}{
		{"room", spool, []snapshot.Store{bucket}, 10, "file://" + spool},
		{"more than spool.max", spool, []snapshot.Store{bucket}, 11, bucket.URL()},
		{"a full disk", fullDisk(t), []snapshot.Store{bucket}, 1, bucket.URL()},
		{"an unwritable spool", unwritable(t), []snapshot.Store{bucket}, 1, bucket.URL()},
		{"a full store besides", fullDisk(t), []snapshot.Store{file.New(fullDisk(t)), bucket}, 1, bucket.URL()},
	} {
		d := &destination{spool: file.New(c.spool), max: 10 << 20, stores: c.stores}
		first, err := d.chooseFirst(t.Context(), mebibytes(c.need))
		if err != nil || first.URL() != c.want || len(d.stores) != len(c.stores) {
			t.Errorf("%s: %v, %v, want %s", c.what, first, err, c.want)
		}
	}
}

// The error names the location, the cause, and the free and required space.
func TestNoPlace(t *testing.T) {
	broken := file.New(unwritable(t))
	full := fullDisk(t)
	for _, c := range []struct {
		spool string
		need  uint64
		want  []string
		cause error
	}{
		{full, 5, []string{"store file://" + full + ": not enough disk space: 8 MiB free, 262 MiB needed", "no space left"}, ErrNoSpace},
		{t.TempDir(), 11, []string{"needs 11 MiB: larger than spool.max (10 MiB)"}, ErrSpoolMax},
	} {
		d := &destination{spool: file.New(c.spool), max: 10 << 20, stores: []snapshot.Store{broken}}
		_, err := d.chooseFirst(t.Context(), mebibytes(c.need))
		if !errors.Is(err, snapshot.ErrStore) || !errors.Is(err, c.cause) {
			t.Fatalf("error %v, want ErrStore and %v", err, c.cause)
		}
		for _, fragment := range append(c.want, broken.URL()) {
			if !strings.Contains(err.Error(), fragment) {
				t.Errorf("no %q in: %v", fragment, err)
			}
		}
	}
}

// The snapshots in a full spool are delivered along with the new snapshot, which frees their space. An
// unreadable spool is not an error.
func TestPassedOverSpoolIsEmptied(t *testing.T) {
	waits, taken := vectorStore(t, "x25519"), vectorStore(t, "x25519-autolock")
	store := file.New(taken)
	names, err := snapshot.List(t.Context(), store, "")
	if err != nil || len(names) != 1 {
		t.Fatal(names, err)
	}
	other := snapshottest.NewMem()
	for _, spool := range []string{waits, unwritable(t)} {
		d := &destination{spool: file.New(spool), stores: []snapshot.Store{store, other}, direct: true, progress: func(string) {}}
		if result, err := d.deliver(t.Context(), names[0], nil); err != nil || len(result.Stores) != 2 {
			t.Errorf("%+v, %v", result, err)
		}
	}
	for _, s := range []snapshot.Store{store, other} {
		if all, err := snapshot.List(t.Context(), s, ""); err != nil || len(all) != 2 {
			t.Errorf("%s holds %s, %v", s.URL(), all, err)
		}
	}
	if left, err := snapshot.List(t.Context(), file.New(waits), ""); err != nil || len(left) > 0 {
		t.Errorf("the spool holds %s, %v", left, err)
	}
}

// vectorStore copies the store of a recorded snapshot.
func vectorStore(t *testing.T, name string) string {
	t.Helper()
	dir := t.TempDir()
	recorded, err := fs.Sub(os.DirFS("../../../testfixtures/vectors"), name+"/store")
	require.NoError(t, errors.Join(err, os.CopyFS(dir, recorded)))
	return dir
}
