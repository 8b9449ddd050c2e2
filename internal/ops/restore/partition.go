package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// CutOffError refuses a recovery on a manager without which the others had a quorum.
type CutOffError struct {
	// Unreachable names those managers, and Unfenced the ones that the operator has yet to fence.
	Unreachable, Unfenced []string
	// Diagnosis has the next step if they still run.
	Diagnosis reach.Diagnosis

	evidence string
}

func (e CutOffError) Error() string {
	if e.Diagnosis.Step == reach.LeaveFork {
		return e.evidence + ". There may be two swarms"
	}
	return e.evidence + ". A recovery here could start a second swarm"
}

func (CutOffError) Unwrap() error { return recovery.ErrQuorumAlive }

// checkPartition returns the managers that had a quorum after this host had lost them, if any. It returns a CutOffError
// unless each is fenced by name. A new host for a manager is not enough, because that is the dialogue's default answer.
func (t *Target) checkPartition(ctx context.Context, e *recovery.Evidence, o Options) ([]reach.Node, error) {
	record := standing.Read(t.host.Config.StateDir)
	if e == nil || e.Leads || e.Contents.ClusterID != swarmdir.ClusterID(os.DirFS(record.Dir)) {
		return nil, nil
	}
	if e.Diagnose(reach.Store{}).Quorum == reach.Elsewhere { // a manager has a leader now, and no fence overrides that
		return nil, nil
	}
	partition := <-record.SearchPartition(ctx, t.host, storesTimeout)
	if partition == nil {
		return nil, nil
	}
	d := e.Diagnose(reach.Store{WentOn: true, Writer: partition.Newest.NodeID})
	if d.Quorum != reach.Elsewhere {
		return nil, nil
	}

	evidence := partition.Describe("this manager")
	if d.Self.HasMoved {
		evidence = "this host no longer has the address " + e.Contents.Address + ", and " + evidence
	}
	otherSide := d.Voters(func(n reach.Node) bool { return n.Link == reach.LinkDown && n.ID != record.NodeID })
	return otherSide, refuseUnfenced(e, o, otherSide, CutOffError{Diagnosis: d, evidence: evidence})
}

// checkFork returns a CutOffError if this manager was forced into a cluster of its own, and the others went on.
func checkFork(e *recovery.Evidence, o Options, writes func() StoredWrites) error {
	if e == nil || e.Serving == nil {
		return nil
	}
	lacking := writes().Lacking
	if lacking == nil {
		return nil
	}
	d := e.Diagnose(reach.Store{WentOn: true, Writer: lacking.NodeID, IsFork: true})
	otherSide := removedManagers(d)
	evidence := fmt.Sprintf("this manager was forced into a cluster without %s. It lacks what %s has stored since, most recently at %s",
		words.List(reach.Names(otherSide)), lacking.Manager, units.Time(lacking.Written))
	return refuseUnfenced(e, o, otherSide, CutOffError{Diagnosis: d, evidence: evidence})
}

// refuseUnfenced completes the refusal, or returns nil if the operator has fenced the whole other side.
func refuseUnfenced(e *recovery.Evidence, o Options, otherSide []reach.Node, refusal CutOffError) error {
	nodes := e.OldNodes()
	for _, n := range otherSide {
		old, _ := find.First(nodes, func(old recovery.OldNode) bool { return old.NodeID == n.ID })
		name := cmp.Or(old.Name, n.ID)
		refusal.Unreachable = append(refusal.Unreachable, name)
		if !slices.ContainsFunc(o.Plan.Fenced, isNameOf(n)) {
			refusal.Unfenced = append(refusal.Unfenced, name)
		}
	}
	if len(refusal.Unfenced) == 0 {
		return nil
	}
	slices.Sort(refusal.Unreachable)
	slices.Sort(refusal.Unfenced)
	return refusal
}

func isNameOf(n reach.Node) func(string) bool {
	return func(name string) bool { return name == n.Name || name == n.ID }
}

// withoutFences drops the fences that a partition requires, because they say nothing about the new hosts.
func (o Options) withoutFences(otherSide []reach.Node) Options {
	for _, n := range otherSide {
		o.Plan.Fenced = slices.DeleteFunc(slices.Clone(o.Plan.Fenced), isNameOf(n))
	}
	return o
}

// lacksKit reports whether the swarm has a kit, and the operator has given no key for the backups.
func (t *Target) lacksKit(o Options) bool {
	return t.host.Config.Kit.Anchor != "" && t.Kit() == nil && len(o.Snapshot.Identities.Files) == 0
}

// explainByPartition replaces the refusals of a run that would hide a CutOffError.
func (t *Target) explainByPartition(ctx context.Context, o Options, err error) error {
	mayHide := errors.Is(err, recovery.ErrEvidenceChanged) || errors.Is(err, recovery.ErrNotFenced)
	if !mayHide || errors.Is(err, recovery.ErrLeftDown) || standing.Read(t.host.Config.StateDir).Isolation.Since.IsZero() {
		return err
	}
	e, _ := recovery.Gather(ctx, t.gather) // without evidence, err stays
	_, refusal := t.checkPartition(ctx, e, o)
	return cmp.Or(refusal, err)
}
