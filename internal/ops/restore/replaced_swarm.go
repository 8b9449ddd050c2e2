package restore

import (
	"context"
	"errors"
	"fmt"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// ReplacedSwarmError explains a refusal on a host that has left its swarm, and is a manager of another one.
type ReplacedSwarmError struct {
	Old, New string
	// HasKit means that the old swarm has a recovery kit.
	HasKit  bool
	refusal error
}

func (e *ReplacedSwarmError) Error() string {
	return fmt.Sprintf("the swarm was replaced: this host was in the cluster %s, and is now in %s", e.Old, e.New)
}

func (e *ReplacedSwarmError) Unwrap() error { return e.refusal }

// explainReplacedSwarm returns nil if the refusal has another cause.
func (t *Target) explainReplacedSwarm(ctx context.Context, e *recovery.Evidence, o Options, refusal error) *ReplacedSwarmError {
	if e == nil || !e.Leads || o.Plan.OtherSwarm {
		return nil
	}
	isForOldSwarm := e.Snapshot != nil && errors.Is(refusal, recovery.ErrOtherSwarm)
	hasNoLoss := errors.Is(refusal, recovery.ErrNothingToDo) && len(e.LostNodes()) == 0
	if !isForOldSwarm && !hasNoLoss {
		return nil
	}
	expected, _ := t.host.ExpectedCluster(ctx, e.Engine.ClusterID) // the refusal stands if no store can be read
	if !expected.IsReplacedBy(e.Engine.ClusterID) {
		return nil
	}
	return &ReplacedSwarmError{Old: expected.ID, New: e.Engine.ClusterID, HasKit: t.host.Config.Kit.Anchor != "", refusal: refusal}
}
