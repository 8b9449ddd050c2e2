package backup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var (
	// ErrNoSpace means that the snapshot does not fit into the directory.
	ErrNoSpace = errors.New("not enough disk space")
	// ErrSpoolMax means that the snapshot exceeds the spool's size limit.
	ErrSpoolMax = errors.New("larger than spool.max")
)

// minFreeSpace is how many bytes must stay free beside snapshots: the raft log may be on the same
// disk, and allocates segments of 64 MB in advance.
const minFreeSpace = 256 << 20

// chooseFirst returns the spool, or the first store that can take the snapshot now, and moves
// that store to the front.
func (d *destination) chooseFirst(ctx context.Context, need snapshot.DiskSpace) (snapshot.Store, error) {
	host.DetectFeatures(ctx, d.stores)
	var errs error
	if d.spool != nil {
		err := d.checkSpool(ctx, need)
		if err == nil {
			return d.spool, nil
		}
		slog.Warn("skipping the spool", "spool", d.spool.URL(), "error", err)
		errs = storeio.Error(d.spool, err)
	}
	d.direct = true
	for i, s := range d.stores {
		err := checkSpace(ctx, s, need)
		if err == nil {
			d.stores = slices.Concat(d.stores[i:i+1], d.stores[:i], d.stores[i+1:])
			return s, nil
		}
		slog.Warn("cannot write to the store", "store", s.URL(), "error", err)
		errs = errors.Join(errs, storeio.Error(s, err))
	}
	return nil, errs
}

// checkSpool checks the space in the spool. It does not count older snapshots: Trim drops them once
// the new snapshot is verified.
func (d *destination) checkSpool(ctx context.Context, need snapshot.DiskSpace) error {
	if need.Archive > uint64(d.max) {
		return fmt.Errorf("the snapshot needs %s: %w (%s)", neededMiB(need.Archive), ErrSpoolMax, units.DescribeSize(d.max))
	}
	return checkSpace(ctx, d.spool, need)
}

// checkSpace returns why a store cannot take a snapshot now. A directory needs space for the working
// copy too, which may be on the same disk.
func checkSpace(ctx context.Context, s snapshot.Store, need snapshot.DiskSpace) error {
	if err := s.Ready(ctx); err != nil {
		return err
	}
	dir, ok := s.(*file.Store)
	if !ok {
		return nil
	}
	free, err := dir.Free()
	if all := need.Copy + need.Archive + minFreeSpace; err == nil && free < all {
		err = fmt.Errorf("%w: %s free, %s needed (including a reserve of %s): %w", ErrNoSpace, units.MiB(free), neededMiB(all), units.DescribeSize(minFreeSpace), unix.ENOSPC)
	}
	return err
}

// neededMiB rounds up.
func neededMiB(bytes uint64) string { return units.MiB(bytes + 1<<20 - 1) }
