package recover

import (
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// recentlyDemoted returns the nodes that were demoted and may still have a manager's certificate.
// Such a node would join the recovered swarm as a manager, learn that it is a worker,
// stop, and leave its vote behind. The quorum would be lost again. It sets DemotedDown for those that no run waits for.
//
// The node object alone does not show this. Its Certificate.Role changes as soon as the node asks for a
// certificate, and it then looks like any worker that renews its own.
func (e *Evidence) recentlyDemoted(ctx context.Context, agents Agents, entries iter.Seq2[raftlog.Entry, error]) ([]Worker, error) {
	var nodes []*api.Node
	history := demotions{}
	for _, o := range e.state.OfKind(raftlog.KindNode) {
		n, err := e.state.Node(o.ID)
		if err != nil {
			return nil, err
		}
		if n.Spec.DesiredRole == api.NodeRoleWorker && n.ID != e.Contents.NodeID && !o.Newer() {
			nodes = append(nodes, n)
			history[n.ID] = &demotion{wasManager: n.Certificate.Role == api.NodeRoleManager}
		}
	}
	if len(nodes) == 0 {
		return nil, nil
	}
	lastWrite, err := history.read(entries)
	if err != nil {
		return nil, err
	}
	var all []Worker
	for _, n := range nodes {
		d := history[n.ID]
		if !d.wasManager || d.isCompleteAt(lastWrite) {
			continue
		}
		isDown := n.Status.State == api.NodeStatus_DOWN && !d.wasUp
		if !isDown || e.hasDroppedLog(ctx, agents, n.ID) {
			all = append(all, Worker{n.ID, e.hostname(n.ID), e.zone(n.ID)})
		} else {
			e.DemotedDown = append(e.DemotedDown, n.ID)
		}
	}
	return all, nil
}

// hasDroppedLog reports whether a node that the log lists as down has returned, and has learned that it has no vote.
// A run must not wait for one that still has its log: its dockerd may be stopped for good.
// Only a node that queryOthers has seen is asked, because a lost host takes long to fail.
func (e *Evidence) hasDroppedLog(ctx context.Context, agents Agents, id string) bool {
	n, isListed := find.First(e.nonVoters, func(n nonVoter) bool { return n.NodeID == id })
	if !isListed || e.seen[id].IP == "" {
		return false
	}
	return errors.Is(agents.Ask(ctx, []Peer{n.Peer})[0].Err, raftlog.ErrWorkerDir)
}

// awaitsDemoted reports whether a demoted node may reconnect. That is not expected if a host takes its place, or if
// its own host joins as another node.
func (e *Evidence) awaitsDemoted(id string) bool {
	takesPlace := func(m Manager) bool { return m.NodeID == "" && (m.Name == e.demoted(id) || m.Status.NodeID == id) }
	return !e.Replaces(id) && !slices.ContainsFunc(e.Managers, takesPlace)
}

// demotion is what the log shows about a node that is meant to be a worker.
type demotion struct {
	wasManager bool
	// issued is when a committed entry issued its worker's certificate. It is zero if the node has asked again.
	issued time.Time
	// wasUp means that the node was not down in its last committed entry. Losing the quorum can make any node look down.
	wasUp bool
}

// isCompleteAt reports whether the node has received its worker's certificate, given a write at that time. The log has
// no receipt, but a node without the certificate would have asked again by then.
func (d *demotion) isCompleteAt(write time.Time) bool {
	return !d.issued.IsZero() && write.Sub(d.issued) >= repromoteDelay
}

func (d *demotion) observe(n *api.Node, at time.Time, committed bool) {
	if committed {
		d.wasUp = n.Status.State != api.NodeStatus_DOWN
	}
	switch {
	case n.Certificate.Role == api.NodeRoleManager:
		d.wasManager = true
		d.issued = time.Time{}
	case d.isCompleteAt(at): // any further request is an ordinary renewal
	case n.Certificate.Status.State != api.IssuanceStateIssued:
		d.issued = time.Time{}
	case committed && d.issued.IsZero():
		d.issued = at
	}
}

// demotions are indexed by node ID.
type demotions map[string]*demotion

func (all demotions) read(entries iter.Seq2[raftlog.Entry, error]) (lastWrite time.Time, err error) {
	for entry, err := range entries {
		if err != nil {
			return lastWrite, err
		}
		for _, a := range entry.Actions {
			at := a.Object.Updated()
			if at.After(lastWrite) {
				lastWrite = at
			}
			d := all[a.Object.ID]
			if d == nil {
				continue
			}
			value, err := a.Object.Value()
			if err != nil {
				return lastWrite, err
			}
			if n, ok := value.(*api.Node); ok {
				d.observe(n, at, entry.Committed)
			}
		}
	}
	return lastWrite, nil
}
