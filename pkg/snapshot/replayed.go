package snapshot

import (
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Replayed says where the log of an opened snapshot ends, if that is not where it
// ended when the snapshot was taken.
type Replayed struct {
	// Index is that of the last entry. Time is when it was written, zero if unknown.
	Index uint64    `json:"index"`
	Time  time.Time `json:"time,omitzero"`
	// Deltas is how many were added. It is 0 for a point in time before the snapshot.
	Deltas int `json:"deltas"`
}

// String returns a phrase that follows the word "replayed".
func (r Replayed) String() string {
	if r.Deltas == 0 {
		return fmt.Sprintf("to index %d, before the end of the snapshot", r.Index)
	}
	return fmt.Sprintf("to index %d of the shipped log, written at %s", r.Index, units.Timestamp(r.Time))
}
