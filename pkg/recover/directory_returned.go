package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// answering returns the other voters of the log that answer on their ports now.
func (e *Evidence) answering(ctx context.Context, p Prober) []Peer {
	return slices.DeleteFunc(e.probeAgain(ctx, p), func(p Peer) bool { return !p.Alive })
}

func (e *Evidence) probeAgain(ctx context.Context, p Prober) []Peer {
	now := Evidence{Contents: e.Contents}
	var addrs []string
	for _, peer := range e.Elsewhere() {
		now.Peers = append(now.Peers, Peer{NodeID: peer.NodeID, Hostname: peer.Hostname, Addr: peer.Addr})
		addrs = append(addrs, peer.Addr)
	}
	for i, a := range p.Probe(ctx, addrs) {
		now.Peers[i].setAnswer(a, e.Contents.ClusterID)
	}
	now.resolveReplaced()
	return now.Peers
}

// answerTimeout bounds how long to wait for a manager that answered when the plan was made.
const answerTimeout = 5 * time.Second

// refuseNewlyUnreachable refuses if a manager that answered for the plan is unreachable now. Another
// recovery may be running on that manager, which would result in two swarms. During a rewind the
// managers are unreachable because they have left.
func (d *directory) refuseNewlyUnreachable(ctx context.Context) error {
	e := &d.plan().Evidence
	names := []string{}
	wasAlive := func(p *Peer) bool { return p.Alive && !e.isSelf(p.NodeID) }
	if d.plan().Situation == Rewound || !slices.ContainsFunc(e.Elsewhere(), wasAlive) {
		return nil
	}
	err := poll(ctx, answerTimeout, "the managers that were running respond", func() (bool, error) {
		names = nil
		now := e.answering(ctx, d.o.Gather.Prober)
		for _, p := range e.Elsewhere() {
			if wasAlive(p) && !slices.ContainsFunc(now, func(n Peer) bool { return n.NodeID == p.NodeID }) {
				names = append(names, p.Hostname)
			}
		}
		return len(names) == 0, nil
	})
	if errors.Is(err, ErrTimeout) {
		return fmt.Errorf("%w: can no longer reach %s. Make sure that no other recovery is running there", ErrEvidenceChanged, words.List(names))
	}
	return err
}

// isSelf reports whether this is the node of this host. The snapshot of another manager
// lists it too.
func (e *Evidence) isSelf(nodeID string) bool {
	s := e.Snapshot
	return nodeID == e.Engine.NodeID || (s != nil && s.Local != nil && nodeID == s.Local.NodeID)
}

// refuseReturned checks, right before the directories are exchanged, that the unreachable
// managers have not returned. Until now everything can be undone.
func (d *directory) refuseReturned(ctx context.Context) error {
	e := &d.plan().Evidence
	if d.plan().Situation == Rewound {
		return d.refuseAnswering(ctx)
	}
	if err := d.refuseOldHostAgain(ctx); err != nil {
		return err
	}
	needed := e.majority()
	if d.plan().Situation == QuorumLost {
		needed-- // this manager completes the majority
	}
	var names []string
	hasReturned := false
	for i, p := range e.probeAgain(ctx, d.o.Gather.Prober) {
		self := e.Contents.NodeID
		hasOurID := (p.Alive && p.NodeID == self) || p.AnswersAs == self
		if e.Snapshot != nil && hasOurID { // with a snapshot, this host takes the ID of a lost manager
			return refuseSharedID(fmt.Sprintf("%s is running again, and %v. Stop the manager at %s", e.Hostname, ErrSharedID, p.Addr))
		}
		if p.Alive {
			names = append(names, p.Hostname)
			hasReturned = hasReturned || !e.Elsewhere()[i].Alive
		}
	}
	if !hasReturned || len(names) < needed {
		return nil
	}
	return fmt.Errorf("%w: %s %s reachable again", ErrQuorumAlive, words.List(names), words.Plural(len(names), "is", "are"))
}

// refuseOldHostAgain repeats the check right before the directories are exchanged. From then on a
// guard starts dockerd even if the run is killed.
func (d *directory) refuseOldHostAgain(ctx context.Context) error {
	p := d.plan()
	old := p.Evidence.OldHost()
	if old == nil || !p.moved() {
		return nil
	}
	now := Peer{NodeID: old.NodeID, Hostname: old.Hostname, Addr: old.Addr}
	if agents := d.o.Gather.Agents; agents != nil && !p.holds(old.NodeID) {
		askCtx, cancel := context.WithTimeout(ctx, answerTimeout)
		defer cancel()
		a := agents.Ask(askCtx, []Peer{now})[0]
		now.agentRuns = a.Err == nil || a.Runs
	}
	now.setAnswer(d.o.Gather.Prober.Probe(ctx, []string{now.Addr})[0], p.Evidence.Contents.ClusterID)
	return now.refuseRunning()
}
