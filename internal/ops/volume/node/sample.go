package node

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// sample notes until when the periodic reading of a repository is complete. Snapshots and Packs count the repository's
// objects of these kinds. In a large repository they are estimates.
type sample struct {
	At        time.Time `json:"at"`
	Snapshots int       `json:"snapshots,omitempty"`
	Packs     int       `json:"packs,omitempty"`
}

// A listing of up to fewSnapshots costs less than anything that would avoid it.
const fewSnapshots = 50

func (s sample) isLarge() bool { return s.Snapshots > fewSnapshots }

// isUpkeepDue reports whether this request reads a sample and runs restic's check.
func (w *worker) isUpkeepDue(last sample) bool {
	return w.ReadData || !last.isLarge() || time.Since(last.At).Abs() >= UpkeepInterval
}

// lastSample returns the stored sample of a repository. If that is missing or unreadable, it starts a new period.
func (w *worker) lastSample(r *repository) sample {
	stored, _ := durable.ReadJSON[sample](w.noteFile(r, "sample"), "sample")
	return *cmp.Or(stored, &sample{At: time.Now()})
}

// hashRange is a part of all hashes, which are taken as numbers from 0 to 1. It continues at 0 after 1.
type hashRange struct{ start, length float64 }

// dueHashes goes through all hashes once in each period. restic names its objects by their hashes, so each sample has its
// share of them, and it needs no listing of the others.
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

const hexDigits = 16

// firstDigits returns the digits with which the hashes of the range begin, and at least one.
func (h hashRange) firstDigits() (digits []string) {
	first := int(h.start * hexDigits)
	last := int((h.start + min(max(h.length, 0), 1)) * hexDigits)
	for digit := first; digit <= last && len(digits) < hexDigits; digit++ {
		digits = append(digits, fmt.Sprintf("%x", digit%hexDigits))
	}
	return digits
}

// readSample compares the objects that are due with their hashes. Their number depends on the time since the last sample,
// so the schedule needs no setting.
func (w *worker) readSample(ctx context.Context, r *repository, last sample) error {
	if !w.isUpkeepDue(last) {
		return nil
	}
	now := time.Now()
	due := dueHashes(last.At, now, w.Host.Config.Volumes.ReadEvery())
	if w.ReadData {
		due.length = 1
	}
	names, next, err := r.dueObjects(ctx, due, last)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := r.checkHash(ctx, name); err != nil {
			return err
		}
	}
	next.At = now
	return durable.WriteJSON(w.noteFile(r, "sample"), next)
}

// dueObjects returns the objects in a range of hashes, and counts all objects. It lists only a part of a large repository.
func (r *repository) dueObjects(ctx context.Context, due hashRange, last sample) (names []string, counts sample, err error) {
	if digits := due.firstDigits(); last.isLarge() && len(digits) < hexDigits {
		if names, err = r.objectsByDigit(ctx, digits); err != nil {
			return nil, counts, err
		}
		counts = r.count(names, len(digits))
	}
	if !counts.isLarge() { // an estimate must not make a repository small
		if names, err = r.objects(ctx, "/"); err != nil {
			return nil, counts, err
		}
		counts = r.count(names, hexDigits)
	}
	return slices.DeleteFunc(names, func(name string) bool { return !due.includes(path.Base(name)) }), counts, nil
}

func (r *repository) objectsByDigit(ctx context.Context, digits []string) (names []string, err error) {
	for _, dir := range []string{packDir, indexDir, keyDir, snapshotDir} {
		for _, digit := range digits {
			found, err := r.objects(ctx, dir+digit)
			if err != nil {
				return nil, err
			}
			names = append(names, found...)
		}
	}
	return names, nil
}

// count extrapolates from the names with this many of the possible first digits.
func (r *repository) count(names []string, digits int) (counts sample) {
	for _, name := range names {
		switch {
		case strings.HasPrefix(name, r.Path+snapshotDir):
			counts.Snapshots++
		case strings.HasPrefix(name, r.Path+packDir):
			counts.Packs++
		}
	}
	counts.Snapshots = counts.Snapshots * hexDigits / digits
	counts.Packs = counts.Packs * hexDigits / digits
	return counts
}
