package snapshot

import (
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Replayed describes the end of an opened snapshot's log, if it differs from the end at the time of
// the backup.
type Replayed struct {
	// Index is the index of the last entry. Time is when that entry was written, or zero if unknown.
	Index uint64    `json:"index"`
	Time  time.Time `json:"time,omitzero"`
	// Deltas is the number of deltas applied. It is 0 for a point in time before the snapshot.
	Deltas int `json:"deltas"`
}

// String returns a phrase that follows the word "replayed".
func (r Replayed) String() string {
	if r.Deltas == 0 {
		return fmt.Sprintf("to index %d, before the end of the snapshot", r.Index)
	}
	return fmt.Sprintf("to index %d of the shipped log, written at %s", r.Index, units.Timestamp(r.Time))
}
