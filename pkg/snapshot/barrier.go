package snapshot

import (
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// ErrBehind is returned by Backup when it times out waiting for the manager to receive the writes that
// the swarm had acknowledged before the capture.
var ErrBehind = errors.New("the manager lags behind its leader")

// WriteBarrier is an object that was created in the swarm right before a hot
// capture, and removed again. All writes acknowledged before it are at or below
// Index in the raft log; the entries that create and remove ID are above. The
// zero value guarantees nothing.
type WriteBarrier struct {
	ID    string
	Index uint64
}

// catchUpTimeout is how long the capture of a lagging manager is repeated. In
// tests, a follower on a busy machine was 5 s behind (Docker 20.10.24).
const catchUpTimeout = 20 * time.Second

// checkIn returns ErrBehind unless the log contains the removal of the barrier. By raft's log matching
// property, all earlier entries then match the leader's. A raft snapshot at or after Index contains
// them all.
func (k WriteBarrier) checkIn(log *raftlog.Log) error {
	if k == (WriteBarrier{}) || log.RaftSnapshot().Index >= k.Index {
		return nil
	}
	for entry, err := range log.Entries(k.Index + 1) {
		if err != nil {
			return err
		}
		for _, a := range entry.Actions {
			if a.Op == raftlog.Remove && a.Object.ID == k.ID {
				return nil
			}
		}
	}
	return fmt.Errorf("its log ends at index %d: %w", log.LastIndex(), ErrBehind)
}
