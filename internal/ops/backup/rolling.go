// Package backup backs up all managers of a swarm, one after another: followers
// first, the leader last, under the swarm's lease (package lease).
//
// Before each stop it checks the quorum and that the lease is still held.
// Afterwards the manager must be reachable again and have received everything
// that the swarm acknowledged meanwhile. [Roll] ends as soon as anything is
// wrong or unclear, and stops no further manager.
package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// releaseLimit bounds the release of the lease. If that fails, the lease expires.
const releaseLimit = 10 * time.Second

var (
	// ErrUnsafe is in the tree of Roll's error if stopping a manager would cost
	// the quorum. Nothing was done to that manager.
	ErrUnsafe = errors.New("not safe to stop")
	// ErrNoAgent is returned by Roll, before it begins, if the agent of a manager
	// to be backed up does not answer.
	ErrNoAgent = errors.New("no agent answers")
	// ErrNotUp is in the tree of Roll's error if a manager was not seen reachable
	// and caught up after its backup.
	ErrNotUp = errors.New("it is not known to be up again")
	// ErrIncomplete is returned by Roll if some managers were not reachable from
	// the beginning. All others were backed up.
	ErrIncomplete = errors.New("not all managers were backed up")
)

// Swarm gives access to the swarm through the manager on which Roll runs.
type Swarm interface {
	lease.Store
	// Quorum returns the leader's view of the managers.
	Quorum(ctx context.Context) (quorum.View, error)
}

// Agent sends requests to the managers.
type Agent interface {
	// Backup makes the manager back itself up and returns when that has ended. The
	// manager confirms the lease before it stops anything. If ctx ends while its
	// engine is down, it continues. A failed run is a Backup with an exit code. An
	// error means that the backup did not begin, or that its result is unknown.
	Backup(ctx context.Context, r Request, progress func(step string)) (Backup, error)
	// Local returns what the manager reports about itself.
	Local(ctx context.Context, nodeID string) (health.Local, error)
}

// Request is a request for a backup.
type Request struct {
	NodeID string
	Mode   string
	Lease  lease.Token
}

// Backup is the result of one backup.
type Backup struct {
	Snapshot string
	Down     time.Duration // of the engine
	Exit     int
	Error    string
}

// Cold is the mode that stops engines.
const Cold = "cold"

// Options say what Roll does. NewerThan, Newest and Progress may be zero.
type Options struct {
	Swarm Swarm
	Agent Agent
	// Lease says who wants the lease. Owner is the node id of the manager behind
	// Swarm.
	Lease lease.Options
	Mode  string // cold, hot
	// NewerThan skips managers whose newest snapshot is younger.
	NewerThan time.Duration
	// Newest returns when the newest good snapshot of that mode and manager was
	// taken, the zero time for none.
	Newest   func(ctx context.Context, nodeID string) (time.Time, error)
	Progress func(text string)
}

// Roll backs up one manager after another. The Result has the state of each,
// whatever the error. A lease.HeldError means that nothing was begun. If Roll
// ended in the middle, StoppedError is in the tree of its error.
func Roll(ctx context.Context, o Options) (Result, error) {
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	r := &run{Options: o, result: Result{Begun: time.Now().UTC(), Mode: o.Mode, Managers: []Manager{}}}
	l, err := lease.Acquire(ctx, o.Swarm, o.Lease)
	if err != nil {
		return r.result, fmt.Errorf("roll over the managers: %w", err)
	}
	r.lease = l
	err = l.Keep(ctx, r.backUpAll)
	r.result.Took = time.Since(r.result.Begun)
	releasing, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseLimit)
	defer cancel()
	if released := l.Release(releasing); released != nil {
		err = errors.Join(err, fmt.Errorf("release the lease: %w", released))
	}
	return r.result, err
}
