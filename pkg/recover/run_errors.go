package recover

import "errors"

var (
	// ErrNotSpecified is returned by Run if its options lack a manager or the snapshot that
	// the plan needs.
	ErrNotSpecified = errors.New("not specified")
	// ErrDuplicateNodeID is returned by Run if a worker received a manager's certificate, and
	// this run cannot rejoin that manager.
	ErrDuplicateNodeID = errors.New("duplicate node ID")
	// ErrStillLeaderless is returned by Run if the survivor has no leader even after an
	// attempt to restore one.
	ErrStillLeaderless = errors.New("the swarm still has no leader")
	// ErrPromotionStuck is returned by Run if a promoted worker does not participate in raft and
	// cannot be demoted. The worker must leave the swarm and rejoin.
	ErrPromotionStuck = errors.New("the promotion is stuck")
)
