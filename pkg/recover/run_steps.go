package recover

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

// Step is one step of a plan, which can be repeated. Target is the host name or the node ID that it is
// about.
type Step struct {
	Kind   StepKind `json:"kind"`
	Target string   `json:"target,omitempty"`
	Text   string   `json:"text"`
}

// StepKind identifies what a step does. The values are stored in journals and never change.
type StepKind string

// The steps, in the order in which they occur.
const (
	StepStop        StepKind = "stop"
	StepPrepare     StepKind = "prepare"
	StepSwap        StepKind = "swap"
	StepStart       StepKind = "start"
	StepRevive      StepKind = "revive"
	StepCompare     StepKind = "compare"
	StepRejoin      StepKind = "rejoin"
	StepRemoveStale StepKind = "ghosts"
	StepVerify      StepKind = "prove"
	// StepFetch unpacks a snapshot beside the swarm directory, StepClean removes
	// it again.
	StepFetch StepKind = "fetch"
	StepClean StepKind = "clean"

	StepPromote   StepKind = "promote"
	StepRebalance StepKind = "rebalance"
	StepFailover  StepKind = "failover"

	// These are for a swarm with a quorum. The target of StepDemote and StepRemoveNode is a
	// node ID. StepAside renames and keeps the swarm directory. StepRestoreLabels copies
	// the labels and the availability of the old node to the one that has joined.
	StepAside         StepKind = "aside"
	StepDemote        StepKind = "demote"
	StepLeave         StepKind = "leave"
	StepJoin          StepKind = "join"
	StepRestoreLabels StepKind = "dress"
	StepRemoveNode    StepKind = "remove-node"
	StepVerifyRepair  StepKind = "serves"

	// StepSettle waits for a node that was demoted just before the quorum was lost, and
	// demotes it again. Its target is a node ID.
	StepSettle StepKind = "settle"

	// StepHold asks the agent of an unreachable manager to stop its dockerd. Its target is a node ID.
	StepHold StepKind = "hold"

	// StepLeaveForRewind makes a manager leave a swarm that is rewound.
	StepLeaveForRewind StepKind = "fence"

	// These carry out the ServicePlan.
	StepHoldServices StepKind = "hold-services"
	StepFindData     StepKind = "find-data"
	StepServices     StepKind = "services"
	StepRenameHosts  StepKind = "rename-hosts"
	StepRestoreData  StepKind = "restore-data"

	// StepReplaceWorker gives a host the place of a lost worker. Its target is that worker's node ID.
	StepReplaceWorker StepKind = "replace-worker"
	// StepSetUp calls RunOptions.SetUp. Its target is MappedHost.Option.
	StepSetUp StepKind = "set-up"
)

// isForServices reports whether the token leaves the step out.
func (s Step) isForServices() bool {
	return slices.Contains([]StepKind{StepHoldServices, StepRenameHosts, StepFindData, StepRestoreData, StepServices, StepSetUp}, s.Kind)
}

// handlers run the steps. After an interruption at any point each can be called again, and
// then does the rest.
var handlers = map[StepKind]func(*run, context.Context, Step) error{
	StepStop:        func(r *run, ctx context.Context, _ Step) error { return r.dir.stop(ctx) },
	StepPrepare:     func(r *run, ctx context.Context, _ Step) error { return r.dir.prepare(ctx) },
	StepSwap:        func(r *run, ctx context.Context, _ Step) error { return r.dir.swap(ctx) },
	StepStart:       func(r *run, ctx context.Context, _ Step) error { return r.dir.startRecovered(ctx) },
	StepRevive:      func(r *run, ctx context.Context, _ Step) error { return r.dir.revive(ctx) },
	StepCompare:     func(r *run, ctx context.Context, _ Step) error { return r.placer.compareAndRedirect(ctx) },
	StepRejoin:      func(r *run, ctx context.Context, s Step) error { return r.joiner.rejoin(ctx, s.Target) },
	StepRemoveStale: func(r *run, ctx context.Context, _ Step) error { return r.joiner.removeUnreachablePeers(ctx) },
	StepVerify:      func(r *run, ctx context.Context, _ Step) error { return r.verifySwarm(ctx) },
	StepFetch:       func(r *run, ctx context.Context, _ Step) error { return r.dir.fetch(ctx) },
	StepClean:       func(r *run, _ context.Context, _ Step) error { return r.dir.removeFetched() },

	StepPromote:   func(r *run, ctx context.Context, s Step) error { return r.joiner.promote(ctx, s.Target) },
	StepRebalance: func(r *run, ctx context.Context, _ Step) error { return r.verifier.rebalance(ctx) },
	StepFailover:  func(r *run, ctx context.Context, _ Step) error { return r.verifier.verifyFailover(ctx) },

	StepAside:         func(r *run, ctx context.Context, s Step) error { return r.dir.setAside(ctx, s.Target) },
	StepDemote:        func(r *run, ctx context.Context, s Step) error { return r.view.members().demoteLost(ctx, s.Target) },
	StepLeave:         func(r *run, ctx context.Context, s Step) error { return r.joiner.leaveBroken(ctx, s.Target) },
	StepJoin:          func(r *run, ctx context.Context, s Step) error { return r.joiner.joinAsNew(ctx, s.Target) },
	StepRestoreLabels: func(r *run, ctx context.Context, s Step) error { return r.joiner.finishJoin(ctx, s.Target) },
	StepRemoveNode:    func(r *run, ctx context.Context, s Step) error { return r.view.members().removeGone(ctx, s.Target) },
	StepVerifyRepair:  func(r *run, ctx context.Context, _ Step) error { return r.verifier.verifyRepair(ctx) },

	StepSettle: func(r *run, ctx context.Context, s Step) error { return r.joiner.demoteAgain(ctx, s.Target) },

	StepHold:           func(r *run, ctx context.Context, s Step) error { return r.joiner.hold(ctx, s.Target) },
	StepLeaveForRewind: func(r *run, ctx context.Context, s Step) error { return r.joiner.leaveRewound(ctx, s.Target) },

	StepHoldServices: func(r *run, ctx context.Context, _ Step) error { return r.placer.holdServices(ctx) },
	StepFindData:     func(r *run, ctx context.Context, _ Step) error { return r.placer.findData(ctx) },
	StepServices:     func(r *run, ctx context.Context, _ Step) error { return r.placer.checkServices(ctx) },
	StepRenameHosts:  func(r *run, ctx context.Context, _ Step) error { return r.placer.renameHosts(ctx) },
	StepRestoreData:  func(r *run, ctx context.Context, _ Step) error { return r.placer.restoreData(ctx) },

	StepReplaceWorker: func(r *run, ctx context.Context, s Step) error { return r.placer.replaceWorker(ctx, s.Target) },
	StepSetUp:         func(r *run, ctx context.Context, s Step) error { return r.placer.setUp(ctx, s) },
}

// StepKinds returns all kinds of steps, sorted.
func StepKinds() []StepKind { return slices.Sorted(maps.Keys(handlers)) }

func (r *run) runStepOnce(ctx context.Context, s Step) error {
	do, ok := handlers[s.Kind]
	if !ok {
		return fmt.Errorf("unknown step %q in the journal", s.Kind)
	}
	return do(r, ctx, s)
}

// is ignores the text, which may differ in the journal of an earlier release.
func (s Step) is(other Step) bool { return s.Kind == other.Kind && s.Target == other.Target }
