package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// Several restores may run on a host, in any number of processes. Each writes what it needs into a numbered file, and keeps that
// file locked. So a kill ends its reservation.

const reservationPrefix = "volume-locks/restore-"

// reserved is a path that a restore fills, with the bytes that it may write to its file system.
type reserved struct {
	Path   string `json:"path"`
	Device uint64 `json:"device"`
	Bytes  int64  `json:"bytes"`
	// free is the space that the file system has now.
	free int64
}

// reserve waits until no running restore has a path of the request, or needs the space for it.
func (rs *restorer) reserve(ctx context.Context) error {
	report := sync.OnceFunc(func() {
		rs.step("waiting for another restore on this host, which needs the same path or the free space")
	})
	return await.Until(ctx, time.Second, func() (bool, error) {
		own, err := rs.neededPaths(ctx)
		if err != nil {
			return false, err
		}
		isReserved, err := rs.tryReserve(ctx, own)
		if !isReserved && err == nil {
			report()
		}
		return isReserved, err
	})
}

func (rs *restorer) neededPaths(ctx context.Context) (all []reserved, err error) {
	for _, m := range rs.Mounts {
		if m.Uncovered {
			continue
		}
		l, err := rs.locate(ctx, m)
		if err == nil && l.path == "" {
			l.path, err = rs.futurePath(ctx, m.Source)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.Data, err)
		}
		dir := nearestExisting(l.path)
		free, _ := durable.Free(dir) // without it, the restore runs alone on that file system
		all = append(all, reserved{l.path, device(dir), m.Size + m.Padding(BlockSize(dir)), int64(free)})
	}
	return all, nil
}

func (rs *restorer) tryReserve(ctx context.Context, own []reserved) (bool, error) {
	if err := durable.MkdirAll(filepath.Dir(statePath(rs.Host, journalLock))); err != nil {
		return false, err
	}
	lock, err := durable.Lock(ctx, statePath(rs.Host, journalLock))
	if err != nil {
		return false, err
	}
	defer lock.Close()
	others, slot, err := rs.readReservations()
	if err != nil || conflicts(own, others) {
		return false, err
	}
	rs.slot = slot
	name := fmt.Sprint(reservationPrefix, slot)
	text, _ := json.Marshal(own) // it has only strings and numbers
	if err := rs.hold(ctx, name, durable.Lock); err != nil {
		return false, err
	}
	return true, os.WriteFile(statePath(rs.Host, name), text, 0o600)
}

// readReservations returns the paths of the running restores, and the lowest slot that none of them has.
func (rs *restorer) readReservations() (all []reserved, freeSlot int, err error) {
	freeSlot = len(rs.stateFiles(reservationPrefix + "*"))
	for slot := freeSlot - 1; slot >= 0; slot-- {
		path := statePath(rs.Host, fmt.Sprint(reservationPrefix, slot))
		lock, err := tryLock(path, durable.Lock)
		if err == nil {
			lock.Close()
			freeSlot = slot
			continue
		}
		if !errors.Is(err, durable.ErrLocked) {
			return nil, 0, err
		}
		var one []reserved
		text, _ := os.ReadFile(path)
		_ = json.Unmarshal(text, &one) // a request that has failed to write it is about to end
		all = append(all, one...)
	}
	return all, freeSlot, nil
}

// conflicts counts the whole size of the other restores, even if they have written a part. That can only cause a wait.
func conflicts(own, others []reserved) bool {
	needed := map[uint64]int64{}
	for _, r := range slices.Concat(own, others) {
		needed[r.Device] += r.Bytes
	}
	for _, r := range own {
		for _, other := range others {
			lacksSpace := r.Device == other.Device && needed[r.Device] > r.free
			if lacksSpace || volumes.IsWithin(r.Path, other.Path) || volumes.IsWithin(other.Path, r.Path) {
				return true
			}
		}
	}
	return false
}
