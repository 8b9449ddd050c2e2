package node

import (
	"context"
	"math"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// sample notes until when the periodic reading of a repository is complete.
type sample struct {
	At time.Time `json:"at"`
}

// hashRange is a part of all hashes, which are taken as numbers from 0 to 1. It continues at 0 after 1.
type hashRange struct{ start, length float64 }

// dueHashes goes through all hashes once in each period. restic names its objects by their hashes, so each sample has its
// share of them.
func dueHashes(from, to time.Time, period time.Duration) hashRange {
	period = max(period, time.Millisecond)
	return hashRange{
		start:  fraction(float64(from.UnixMilli()) / float64(period.Milliseconds())),
		length: float64(to.UnixMilli()-from.UnixMilli()) / float64(period.Milliseconds()),
	}
}

func fraction(x float64) float64 { return x - math.Floor(x) }

func (h hashRange) includes(hash string) bool {
	const digits = 8
	position, _ := strconv.ParseUint(hash[:digits], 16, 32) // the caller has matched the hash
	return fraction(float64(position)/(1<<32)-h.start) < h.length
}

// readSample compares the objects that are due with their hashes. Their number depends on the time since the last sample,
// so the schedule needs no setting.
func (mt *maintainer) readSample(ctx context.Context, r *repository) error {
	now := time.Now()
	period := mt.Host.Config.Volumes.ReadEvery()
	last, _ := durable.ReadJSON[sample](mt.noteFile(r, "sample"), "sample")
	var due hashRange
	switch {
	case mt.ReadData:
		due.length = 1
	case last == nil: // a new period begins
	case now.Sub(last.At).Abs() < min(UpkeepInterval, period/2):
		return nil
	default:
		due = dueHashes(last.At, now, period)
	}
	mt.reportDamagedKeys(ctx, r)
	names, err := r.dueObjects(ctx, due)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := r.checkHash(ctx, name); err != nil {
			return err
		}
	}
	return durable.WriteJSON(mt.noteFile(r, "sample"), sample{now})
}

func (r *repository) dueObjects(ctx context.Context, due hashRange) ([]string, error) {
	names, err := r.objects(ctx, "/")
	return slices.DeleteFunc(names, func(name string) bool { return !due.includes(path.Base(name)) }), err
}
