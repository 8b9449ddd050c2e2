package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/fault"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
)

// errReopened means that an earlier step has to run again before the others.
var errReopened = errors.New("an earlier step must run again")

// duplicateOf returns the promoted worker that holds the vote of another node n, or an empty string.
// The vote is at the worker's address, and the worker's own node is unavailable.
//
// This happens when the leader dies while the worker's certificate is renewed. The managers forward
// the request, and each names the previous one as the sender (swarmkit ca/forward.go). After two hops
// the worker gets the certificate of a manager and takes its place in raft (Docker 26.1.5 and 28.5.2).
func (p *Plan) duplicateOf(nodes []Node, n Node) (worker string) {
	for _, name := range p.promoted() {
		if slices.ContainsFunc((&Serving{Nodes: nodes}).nodesNamed(name), n.isVoteOf) {
			return name
		}
	}
	return ""
}

// isVoteOf reports whether the vote of n is at the address of the other node, which is unavailable.
func (n Node) isVoteOf(other Node) bool {
	host, _ := hostport.Split(n.Addr)
	sharesHost := host != "" && other.ID != n.ID && other.Host == host
	return n.Voter && sharesHost && !other.Ready
}

// resolveDuplicates repeats the join of a manager whose vote a worker holds: the manager
// leaves and joins as a new node, and the worker keeps the vote if it can. While the
// quorum depends on that vote, resolveDuplicates waits. If the worker lost its log,
// dropDuplicate handles it.
func (j *joiner) resolveDuplicates(ctx context.Context, nodes []Node) error {
	for _, n := range nodes {
		worker := j.plan().duplicateOf(nodes, n)
		if worker == "" || (&Serving{Nodes: nodes}).refuseRemoval(n) != nil {
			continue
		}
		m := j.managerOf(ctx, n.ID)
		switch {
		case j.hasRejoined(m):
			if err := j.reopen(m, n.ID, worker); err != nil {
				return err
			}
			return errReopened
		case m != "":
			return fmt.Errorf("%w: worker %s received the certificate of manager %s", ErrDuplicateNodeID, worker, m)
		}
	}
	return nil
}

// managerOf returns the named manager whose dockerd has that node ID, or an empty string.
func (j *joiner) managerOf(ctx context.Context, id string) string {
	for _, d := range j.o.Gather.Managers {
		if st, err := statusOf(ctx, d.Daemon); err == nil && st.NodeID == id {
			return d.Name
		}
	}
	return ""
}

func (j *joiner) reopen(manager, nodeID, worker string) error {
	j.o.Progress(fmt.Sprintf("%s received the certificate of %s when the leader was lost. Rejoining %s as a new node", worker, manager, manager))
	if j.keepsID(nodeID) {
		j.journal.LostIDs = append(j.journal.LostIDs, nodeID)
	}
	j.journal.Done = slices.DeleteFunc(j.journal.Done, func(d Done) bool {
		s := j.plan().Steps[d.Step]
		return s.Kind == StepRejoin && s.Target == manager
	})
	return j.journal.save()
}

// duplicateInLog does the same as duplicateOf for a swarm without a leader, from the log.
func (p *Plan) duplicateInLog(s *raftlog.State, voter raftlog.Member) (worker string) {
	var nodes []Node
	for _, o := range s.OfKind(raftlog.KindNode) {
		if n, err := s.Node(o.ID); err == nil && n != nil {
			nodes = append(nodes, Node{ID: o.ID, Hostname: o.Name, Host: n.Status.Addr})
		}
	}
	return p.duplicateOf(nodes, Node{ID: voter.NodeID, Addr: voter.Addr, Voter: true})
}

// dropDuplicate makes the survivor the only member again. The survivor has every write that a swarm of
// two has acknowledged. The worker has the other vote but no log for it.
func (j *joiner) dropDuplicate(ctx context.Context, worker string, voter raftlog.Member) error {
	if m := j.managerOf(ctx, voter.NodeID); m != "" { // it may already have left
		if err := j.reopen(m, voter.NodeID, worker); err != nil {
			return err
		}
	}
	return errors.Join(j.becomeOnlyVoter(ctx, worker), fault.LeftDown(j.dir.start(context.WithoutCancel(ctx))))
}

// replacePromotedNodes copies the labels of old node objects to workers that were
// promoted as new nodes, and removes what is left of the old ones.
func (j *joiner) replacePromotedNodes(ctx context.Context) error {
	for _, name := range j.plan().promoted() {
		n, err := j.awaitListed(ctx, name)
		if err != nil {
			return err
		}
		old := j.plan().Evidence.worker(name).NodeID
		known, err := j.knownToPlan(n.ID)
		if err != nil {
			return err
		}
		if old == "" {
			continue // there is no earlier node to replace
		}
		if known && !slices.Contains(j.journal.LostIDs, n.ID) {
			continue // the worker has kept its node
		}
		if err := j.replaceNode(ctx, name, old, n.ID); err != nil {
			return err
		}
		if err := j.removeStaleNodes(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// awaitListed returns the worker's node as soon as exactly one running node is listed.
func (j *joiner) awaitListed(ctx context.Context, name string) (n Node, err error) {
	err = poll(ctx, leaderTimeout, name+" is listed once", func() (bool, error) {
		nodes, err := j.view.nodes(ctx)
		if err == nil {
			n, err = workerNode(nodes, name, j.plan().Evidence.worker(name).NodeID)
		}
		return err == nil && n.ID != "", nil
	})
	return n, err
}
