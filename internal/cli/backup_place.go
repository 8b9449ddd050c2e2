package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var (
	// errNoRoom means that the snapshot does not fit into the directory.
	errNoRoom = errors.New("not enough room")
	// errSpoolMax means that the snapshot exceeds the spool's size limit.
	errSpoolMax = errors.New("larger than spool.max")
)

// reserve is how many bytes must stay free beside snapshots: the engine's log may lie
// on the same disk, and allocates segments of 64 MB in advance.
const reserve = 256 << 20

// chooseFirst returns the spool, or the first store that can take the snapshot now, and moves
// that store to the front.
func (d *destination) chooseFirst(ctx context.Context, need snapshot.DiskSpace) (snapshot.Store, error) {
	detectFeatures(ctx, d.stores)
	var missed error
	if d.spool != nil {
		err := d.checkSpool(ctx, need)
		if err == nil {
			return d.spool, nil
		}
		slog.Warn("skipping the spool", "spool", d.spool.URL(), "error", err)
		missed = placeError(d.spool, err)
	}
	d.direct = true
	for i, s := range d.stores {
		err := checkRoom(ctx, s, need)
		if err == nil {
			d.stores = slices.Concat(d.stores[i:i+1], d.stores[:i], d.stores[i+1:])
			return s, nil
		}
		slog.Warn("store cannot be written", "store", s.URL(), "error", err)
		missed = errors.Join(missed, placeError(s, err))
	}
	return nil, missed
}

// detectTimeout limits how long an unresponsive bucket can delay the backup.
const detectTimeout = 15 * time.Second

// detectFeatures probes the servers of buckets that are new to this host. A failure stops
// nothing: the spool or another store may take the snapshot, and the write reports it.
func detectFeatures(ctx context.Context, stores []snapshot.Store) {
	ctx, cancel := context.WithTimeout(ctx, detectTimeout)
	defer cancel()
	for _, store := range stores {
		if bucket, ok := store.(*s3.Store); ok {
			if err := bucket.DetectFeatures(ctx); err != nil {
				slog.Warn("cannot find out what the server supports", "store", store.URL(), "error", err)
			}
		}
	}
}

func placeError(s snapshot.Store, err error) error {
	return fmt.Errorf("%w %s: %w", snapshot.ErrStore, s.URL(), err)
}

// checkSpool checks the room in the spool. It does not count older snapshots: Trim
// drops them once the new one is proved.
func (d *destination) checkSpool(ctx context.Context, need snapshot.DiskSpace) error {
	if need.Archive > uint64(d.max) {
		return fmt.Errorf("the snapshot needs %d MiB: %w, %d MiB", mib(need.Archive), errSpoolMax, d.max>>20)
	}
	return checkRoom(ctx, d.spool, need)
}

// checkRoom returns why a store cannot take a snapshot now. A directory needs room for the
// working copy too, which may lie on the same disk.
func checkRoom(ctx context.Context, s snapshot.Store, need snapshot.DiskSpace) error {
	if err := s.Ready(ctx); err != nil {
		return err
	}
	dir, ok := s.(*file.Store)
	if !ok {
		return nil
	}
	free, err := dir.Free()
	if all := need.Copy + need.Archive + reserve; err == nil && free < all {
		err = fmt.Errorf("%w: %d MiB are free, and %d needed, %d of them to stay free: %w", errNoRoom, free>>20, mib(all), reserve>>20, unix.ENOSPC)
	}
	return err
}

// mib converts bytes to MiB, rounded up.
func mib(bytes uint64) uint64 { return (bytes + 1<<20 - 1) >> 20 }
