package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var (
	// ErrUnsafe is wrapped in Roll's error if stopping a manager would cost the quorum. Nothing was
	// done to that manager.
	ErrUnsafe = errors.New("not safe to stop")
	// ErrNoAgent is returned by Roll, before it begins, if the agent of a manager
	// to be backed up does not answer.
	ErrNoAgent = errors.New("the agent is unreachable")
	// ErrNotUp is wrapped in Roll's error if a manager was not seen reachable and caught up after its
	// backup.
	ErrNotUp = errors.New("the manager was not seen to recover")
	// ErrIncomplete is returned by Roll if some managers were not reachable from
	// the beginning. All others were backed up.
	ErrIncomplete = errors.New("not all managers were backed up")
)

// Swarm gives access to the swarm through the manager on which a backup runs.
type Swarm interface {
	lease.Store
	// Quorum returns the leader's view of the managers.
	Quorum(ctx context.Context) (quorum.View, error)
	// Workloads returns the nodes, services and tasks.
	Workloads(ctx context.Context) (workload.Swarm, error)
}

// Agent sends requests to the managers.
type Agent interface {
	// Backup makes the manager back itself up and returns when the backup has finished. The manager
	// confirms the lease before it stops anything. If ctx is done while its dockerd is down, the
	// manager continues. Unless the result reports a failure, an error means that the backup did not
	// begin, or that its result is unknown.
	Backup(ctx context.Context, nodeID string, r rpc.BackupRequest, onStep func(rpc.Step)) (rpc.BackupResult, error)
	// Local returns what the manager reports about itself.
	Local(ctx context.Context, nodeID string) (health.Local, error)
}

// RollOptions define what Roll does. DataPolicy and the fields after it may be zero.
type RollOptions struct {
	Swarm Swarm
	Agent Agent
	// Lease identifies the requester of the lease. Owner is the node ID of the manager behind Swarm.
	Lease lease.Options
	Mode  snapshot.Mode
	DataPolicy
	// NewerThan skips managers whose newest snapshot is younger.
	NewerThan time.Duration
	// Newest returns when the newest good snapshot of that mode and manager was
	// taken, the zero time for none.
	Newest         func(ctx context.Context, nodeID string) (time.Time, error)
	Progress, Warn func(text string)
}

// Roll backs up all managers, one after another, under the lease of the swarm: followers first, the
// leader last.
//
// Before each stop it checks the quorum, the services, and that the lease is still held. Afterwards
// the manager must be reachable again and have received everything that the swarm acknowledged
// meanwhile. Roll returns as soon as anything is wrong or unclear, and stops no further manager.
//
// The result has the state of each manager, whatever the error. A lease.HeldError means that nothing
// was begun. If Roll stopped partway, StoppedError is wrapped in its error.
func Roll(ctx context.Context, o RollOptions) (RollResult, error) {
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	if o.Warn == nil {
		o.Warn = func(string) {}
	}
	r := &rollingRun{RollOptions: o, result: RollResult{Begun: time.Now().UTC(), Mode: o.Mode, Managers: []ManagerResult{}}}
	err := lease.With(ctx, o.Swarm, o.Lease, func(ctx context.Context, l *lease.Lease) error {
		r.lease = l
		defer func() { r.result.Took = time.Since(r.result.Begun) }()
		return r.backUpAll(ctx)
	})
	if r.lease == nil {
		err = fmt.Errorf("rolling backup: %w", err)
	}
	return r.result, err
}
