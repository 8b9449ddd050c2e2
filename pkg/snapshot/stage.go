package snapshot

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/tasksdb"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

var (
	// ErrChanged is returned by Stage when a raft snapshot, a log collection or a
	// key rotation ran during the copy: the copy mixes two states.
	ErrChanged = errors.New("the directory changed during the copy")
	// ErrNotManager is returned by Stage and Backup for a directory without a node
	// key and a raft log: it is not a swarm directory, or it is a worker's.
	ErrNotManager = errors.New("not the swarm directory of a manager")
)

// closedFiles returns the files that a running dockerd no longer writes to: raft snapshots, and all
// WAL segments but the last. Segments sort by age.
func closedFiles(names []string) []string {
	var snaps, segments []string
	for _, name := range names {
		switch path.Ext(name) {
		case ".snap":
			snaps = append(snaps, name)
		case ".wal":
			segments = append(segments, name)
		}
	}
	return append(snaps, segments[:max(0, len(segments)-1)]...)
}

// Stage captures the swarm directory dir in an order that keeps a copy of a running manager
// consistent: the node key, raft snapshots, WAL segments, the rest. It then returns ErrChanged if the
// key or the file names have changed.
//
// It does not copy raft snapshots and finished WAL segments, which dockerd no longer writes to. It
// keeps them open instead, so that they remain readable when dockerd deletes them. Close releases
// them. It copies everything else to dst.
//
// It skips files that no manager needs: preallocated and broken WAL files (*.tmp, *.broken), sockets,
// and in hot mode worker/, a database that cannot be copied while it is open. That database is a
// cache, and a cold copy includes it only up to 32 MiB. Stage also skips the zeros at the end of a WAL
// segment, which dockerd allocates again.
//
// It may also return ErrNotManager, or an error from the file system, dst or ctx.
func Stage(ctx context.Context, dir string, mode Mode, dst io.Writer) (*Staged, error) {
	before, err := listDir(dir, mode)
	if err != nil {
		return nil, err
	}
	key, err := textfile.Read(filepath.Join(dir, nodecert.KeyFile))
	if err != nil {
		return nil, fmt.Errorf("stage: %w", err)
	}
	s := &Staged{names: before, nodes: map[string]stagedNode{}}
	hold := closedFiles(before)
	for _, name := range before {
		if err := s.add(ctx, dir, name, dst, slices.Contains(hold, name)); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	if err := checkUnchanged(dir, mode, before, key); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func checkUnchanged(dir string, mode Mode, before []string, key []byte) error {
	after, err := listDir(dir, mode)
	if err != nil {
		return err
	}
	keyNow, err := textfile.Read(filepath.Join(dir, nodecert.KeyFile))
	if err != nil {
		return fmt.Errorf("stage: %w", err)
	}
	if !slices.Equal(before, after) || !bytes.Equal(key, keyNow) {
		return ErrChanged
	}
	return nil
}

// listDir returns directories before their files, and files in copying order.
func listDir(dir string, mode Mode) ([]string, error) {
	ranks := map[string]int{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist) && name != ".":
			return nil
		case err != nil:
			return err
		case d.IsDir() && (isExcluded(name) || (mode == Hot && name == "worker")):
			return fs.SkipDir
		case d.IsDir() || (d.Type().IsRegular() && !isExcluded(name) && !tasksdb.IsBulky(name, d)):
			ranks[name] = rank(name, d)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read swarm directory: %w", err)
	}
	for _, needed := range []string{nodecert.KeyFile, "raft"} {
		if _, ok := ranks[needed]; !ok {
			return nil, fmt.Errorf("%s: no %s: %w", dir, needed, ErrNotManager)
		}
	}
	return slices.SortedFunc(maps.Keys(ranks), func(a, b string) int {
		return cmp.Or(cmp.Compare(ranks[a], ranks[b]), strings.Compare(a, b))
	}), nil
}

func isExcluded(name string) bool {
	return strings.HasSuffix(name, ".tmp") || strings.HasSuffix(name, ".broken")
}

// rank sorts directories first, then the node key, raft snapshots, WAL segments,
// and the rest.
func rank(name string, d fs.DirEntry) int {
	switch {
	case d.IsDir():
		return 0
	case name == nodecert.KeyFile:
		return 1
	case strings.HasSuffix(name, ".snap"):
		return 2
	case strings.HasSuffix(name, ".wal"):
		return 3
	}
	return 4
}

// zeroBlock is the granularity of the search for the end of the data in a WAL
// segment. One extra block is kept, because a record may end in zeros.
const zeroBlock = 4096

// dataEnd finds where the zeros of a preallocated segment begin. It asks the
// file system for holes first, to read little. Afterwards f is at its start.
func dataEnd(f *os.File, size int64) (int64, error) {
	end := lastData(f, size)
	block, zeros := make([]byte, 64*zeroBlock), make([]byte, 64*zeroBlock)
	for end > 0 {
		start := max(0, end-int64(len(block)))
		n, err := f.ReadAt(block[:end-start], start)
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		if !bytes.Equal(block[:n], zeros[:n]) { // much faster than TrimRight
			end = start + int64(len(bytes.TrimRight(block[:n], "\x00")))
			break
		}
		end = start
	}
	end = min(size, (end/zeroBlock+2)*zeroBlock)
	_, err := f.Seek(0, io.SeekStart)
	return end, err
}

// lastData returns the end of the last extent that is not a hole, or size if the file system does not
// report holes.
func lastData(f *os.File, size int64) int64 {
	end := int64(0)
	for {
		data, err := unix.Seek(int(f.Fd()), end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return end
		}
		if err != nil {
			return size
		}
		if end, err = unix.Seek(int(f.Fd()), data, unix.SEEK_HOLE); err != nil {
			return size
		}
	}
}
