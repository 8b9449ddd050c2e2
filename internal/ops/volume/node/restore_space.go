package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// checkSpaceFor is checkSpace for the targets whose files are yet to be downloaded. Their volumes need not exist.
func (rs *restorer) checkSpaceFor(ctx context.Context, targets []target) error {
	targets = slices.DeleteFunc(slices.Clone(targets), func(t target) bool { return t.resumed || t.prefetched })
	for i, t := range targets {
		if t.path != "" {
			continue
		}
		var err error
		if targets[i].path, err = rs.futurePath(ctx, t.Source); err != nil {
			return err
		}
	}
	return rs.checkSpace(targets)
}

// futurePath returns the directory that a missing volume will get.
func (rs *restorer) futurePath(ctx context.Context, volume string) (string, error) {
	if rs.dataRoot == "" {
		st, err := rs.Engine.Status(ctx)
		if err != nil {
			return "", err
		}
		rs.dataRoot = cmp.Or(st.DataRoot, "/var/lib/docker")
	}
	return filepath.Join(rs.dataRoot, "volumes", volume), nil
}

// checkSpace refuses if a file system has less free space than the targets on it need.
func (rs *restorer) checkSpace(targets []target) (failed error) {
	type disk struct {
		dir, advice string
		needed      int64
	}
	var disks []*disk
	for _, t := range outermostTargets(targets) {
		dir := nearestExisting(t.path)
		i := slices.IndexFunc(disks, func(d *disk) bool { return device(d.dir) == device(dir) })
		if i < 0 {
			i = len(disks)
			disks = append(disks, &disk{dir: dir})
		}
		needed := min(t.Size, cmp.Or(t.Allocated, t.Size)) // files may be sparse or compressed
		if rs.fillsHoles(dir, t.Measurement) {
			needed = t.Size
			disks[i].advice = ". " + sparseAdvice
		}
		needed += t.Padding(BlockSize(dir))
		for _, leftover := range []string{t.stagingDir(), t.prefetchDir()} { // the restore removes these first
			used, _ := tally(leftover) // what was counted is a lower bound
			needed -= used.allocated
		}
		disks[i].needed += needed
	}
	for _, d := range disks {
		if err := checkFree(d.dir, d.needed); err != nil {
			failed = errors.Join(failed, fmt.Errorf("%w%s", err, d.advice))
		}
	}
	return failed
}

func checkFree(dir string, needed int64) error {
	if free, err := durable.Free(dir); err == nil && needed > int64(free) {
		return fmt.Errorf("%w: the file system of %s has %s free, and the data needs %s", ErrNoSpace, dir, units.Size(free), units.Size(needed))
	}
	return nil
}

// checkInnerSpace refuses if the files that were downloaded to dir do not fit on a file system inside the target.
func (t target) checkInnerSpace(dir string) error {
	for _, point := range readMounts().inside(t.path) {
		staged, err := tally(filepath.Join(dir, t.Path, point[len(t.path):]))
		if err == nil && !isWithinAny(point, t.others) {
			err = checkFree(point, staged.allocated)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

const sparseAdvice = "restic 0.14 restores sparse files at their full size, so install restic 0.15 or newer from https://github.com/restic/restic/releases as /usr/local/bin/restic"

// fillsHoles reports whether this host's restic would need much more space for some data than it had. dir is on the file
// system that gets the data.
func (w *worker) fillsHoles(dir string, m volumes.Measurement) bool {
	const negligibleGap = 16 << 20 // bytes
	isSparse := m.FileSystem != "" && m.Size-m.Allocated > max(negligibleGap, m.Allocated/10)
	return isSparse && !compresses(dir) && w.program.Version != "" && !w.program.RestoresSparse()
}

func compresses(dir string) bool {
	const zfsMagic = 0x2fc12fc1
	var st unix.Statfs_t
	return unix.Statfs(dir, &st) == nil && slices.Contains([]uint32{unix.BTRFS_SUPER_MAGIC, zfsMagic}, uint32(st.Type))
}

// BlockSize returns the bytes that the smallest file takes in a directory. It returns 1 if the file system packs small files.
func BlockSize(dir string) int64 {
	var st unix.Statfs_t
	switch {
	case compresses(dir):
		return 1
	case unix.Statfs(dir, &st) != nil, isOnMountedShare(dir): // a share reports the size of its transfers
		return volumes.UsualBlockSize
	}
	return max(st.Bsize, 1)
}
