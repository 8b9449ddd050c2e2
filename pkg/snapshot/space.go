package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// DiskSpace is the disk space that a backup needs, in bytes. It counts blocks, not
// apparent sizes, because WAL segments are preallocated.
type DiskSpace struct {
	Copy    uint64 // in the scratch directory, until the backup ends
	Archive uint64 // in the store, at most
}

// headerSize is the overhead of each file in an archive, in bytes.
const headerSize = 1024

// RequiredSpace measures the swarm directory dir. It returns ErrNotManager like Stage.
func RequiredSpace(dir string, mode Mode) (DiskSpace, error) {
	names, err := listDir(dir, mode)
	if err != nil {
		return DiskSpace{}, err
	}
	r := DiskSpace{}
	hold := closedFiles(names)
	for _, name := range names {
		size, err := dataSize(filepath.Join(dir, name))
		if err != nil {
			return DiskSpace{}, fmt.Errorf("measure the copy: %w", err)
		}
		r.Archive += size + headerSize
		if !slices.Contains(hold, name) {
			r.Copy += size + headerSize
		}
	}
	return r, nil
}

// checkSpace fails if the copy that Stage makes of dir would not fit.
func checkSpace(dir string, mode Mode, scratchDir string) error {
	need, err := RequiredSpace(dir, mode)
	if err != nil {
		return err
	}
	free, err := durable.Free(scratchDir)
	if err != nil {
		return err
	}
	if need.Copy > free {
		return fmt.Errorf("%s: the copy needs %s, but only %s are free: %w", scratchDir, units.KiB(need.Copy), units.KiB(free&^1023), unix.ENOSPC)
	}
	return nil
}

// dataSize returns how much of a file Stage copies, in bytes. It returns 0 for a
// missing file and for anything but a regular file.
func dataSize(path string) (uint64, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer f.Close()
	n, err := measure(f)
	if err != nil || !n.info.Mode().IsRegular() {
		return 0, err
	}
	return uint64(n.size), nil
}
