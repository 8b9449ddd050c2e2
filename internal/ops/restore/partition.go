package restore

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"

	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// CutOffError refuses a recovery on a manager without which the others had a quorum.
type CutOffError struct {
	// Unreachable names those managers, and Unfenced the ones that the operator has yet to fence.
	Unreachable, Unfenced []string
	// AddressChanged means that this manager cannot return by itself.
	AddressChanged bool

	evidence string
}

func (e CutOffError) Error() string {
	return e.evidence + ". A recovery here could start a second swarm"
}

func (CutOffError) Unwrap() error { return recovery.ErrQuorumAlive }

// checkPartition returns the managers that had a quorum after this host had lost them, if any. It returns a CutOffError
// unless each is fenced by name. A new host for a manager is not enough, because that is the dialogue's default answer.
func (t *Target) checkPartition(ctx context.Context, e *recovery.Evidence, o Options) ([]*recovery.Peer, error) {
	record := standing.Read(t.host.Config.StateDir)
	if e == nil || knowsLeader(e) || e.Contents.ClusterID != swarmdir.ClusterID(os.DirFS(record.Dir)) {
		return nil, nil
	}
	lost := slices.DeleteFunc(e.Elsewhere(), func(p *recovery.Peer) bool { return p.Alive || p.NodeID == record.NodeID })
	if reach := (replacement.Reach{Voters: len(e.Peers) + 1, Unreachable: len(lost)}); !reach.IsIsolated() {
		return nil, nil
	}
	partition := <-record.SearchPartition(ctx, t.host, storesTimeout)
	if partition == nil {
		return nil, nil
	}
	refusal := CutOffError{evidence: partition.Describe("this manager"), AddressChanged: e.AddressChanged()}
	if refusal.AddressChanged {
		refusal.evidence = "this host no longer has the address " + e.Contents.Address + ", and " + refusal.evidence
	}
	nodes := e.OldNodes()
	for _, p := range lost {
		node, _ := find(nodes, func(n recovery.OldNode) bool { return n.NodeID == p.NodeID })
		name := cmp.Or(node.Name, p.NodeID)
		refusal.Unreachable = append(refusal.Unreachable, name)
		if !slices.ContainsFunc(o.Plan.Fenced, isNameOf(p)) {
			refusal.Unfenced = append(refusal.Unfenced, name)
		}
	}
	if len(refusal.Unfenced) == 0 {
		return lost, nil
	}
	slices.Sort(refusal.Unreachable)
	slices.Sort(refusal.Unfenced)
	return nil, refusal
}

// knowsLeader reports whether a manager has a leader now. No fence overrides that.
func knowsLeader(e *recovery.Evidence) bool {
	byDockerd := slices.ContainsFunc(e.Managers, func(m recovery.Manager) bool { return m.Leads })
	byAgent := slices.ContainsFunc(e.Elsewhere(), func(p *recovery.Peer) bool { return p.Agent != nil && p.Agent.Leads })
	return e.Leads || e.Serving != nil || byDockerd || byAgent
}

func isNameOf(p *recovery.Peer) func(string) bool {
	return func(name string) bool { return name == p.Hostname || name == p.NodeID }
}

// withoutFences drops the fences that a partition requires, because they say nothing about the new hosts.
func (o Options) withoutFences(otherSide []*recovery.Peer) Options {
	for _, p := range otherSide {
		o.Plan.Fenced = slices.DeleteFunc(slices.Clone(o.Plan.Fenced), isNameOf(p))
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
