package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// leaderTimeout bounds how long the survivor may take to lead. An election timeout is at
// most 20 s (swarmkit raft.go: 10 ticks of 1 s, doubled).
const leaderTimeout = 90 * time.Second

// swarmView reads and awaits the live swarm, and unlocks the managers that it needs for an answer. It writes nothing in the
// journal.
type swarmView struct {
	*runState
	// asked is when the joined managers were last checked for locks, or when the step
	// began.
	asked time.Time
}

// beginStep postpones unlockJoined, which is only for a step that waits.
func (v *swarmView) beginStep() { v.asked = time.Now() }

// nodes returns the nodes that the survivor lists. If there is no leader, dockerd processes may have
// been restarted, so it unlocks those that are locked. For a moment the survivor may follow a manager
// that has just joined and knows no nodes yet (seen on Docker 28.5.2); that is an error too.
func (v *swarmView) nodes(ctx context.Context) ([]Node, error) {
	d := v.o.Gather.Survivor
	nodes, err := d.Nodes(ctx)
	if err == nil && len(nodes) > 0 {
		return nodes, nil
	}
	if err == nil {
		err = errors.New("the survivor lists no nodes")
	}
	if st, statusErr := d.Status(ctx); statusErr == nil && st.State == StateLocked {
		return nil, errors.Join(err, d.Unlock(ctx, v.o.Gather.Key))
	}
	v.unlockJoined(ctx)
	return nil, err
}

// unlockInterval is longer than most elections. A dockerd without a leader takes seconds to report its
// state.
const unlockInterval = 10 * time.Second

// unlockJoined unlocks managers that have joined and were restarted since. It does so
// only in a step that waits for some time.
func (v *swarmView) unlockJoined(ctx context.Context) {
	if time.Since(v.asked) < unlockInterval {
		return
	}
	v.asked = time.Now()
	for _, m := range v.o.Gather.Managers {
		if !v.hasRejoined(m.Name) {
			continue
		}
		if st, err := m.Daemon.Status(ctx); err != nil || st.State != StateLocked {
			continue
		}
		v.o.Progress(m.Name + " has restarted and is unlocked")
		if err := m.Daemon.Unlock(ctx, v.o.Gather.Key); err != nil {
			v.o.Progress(fmt.Sprintf("unlock %s: %v", m.Name, err))
		}
	}
}

func (v *swarmView) awaitLeader(ctx context.Context, timeout time.Duration) error {
	return poll(ctx, timeout, v.here()+" has a leader", func() (bool, error) {
		nodes, err := v.nodes(ctx)
		return err == nil && slices.ContainsFunc(nodes, func(n Node) bool { return n.Leader }), nil
	})
}

// leaderWatch returns a function that asks the survivor once. During an election it returns no swarm. If
// there is no leader for longer than elections take, it returns errLeaderless.
func (v *swarmView) leaderWatch() func(context.Context) (Survivor, *Serving, error) {
	lastLeader := time.Now()
	timeout := leaderTimeout + v.loadTimeout()
	return func(ctx context.Context) (Survivor, *Serving, error) {
		nodes, err := v.nodes(ctx)
		if err == nil {
			lastLeader = time.Now()
			return v.o.Gather.Survivor, &Serving{Nodes: nodes}, nil
		}
		if time.Since(lastLeader) > timeout {
			return nil, nil, fmt.Errorf("%w: ask %s: %w", errLeaderless, v.here(), err)
		}
		return v.o.Gather.Survivor, nil, nil
	}
}

// pollNodes polls with the nodes that the survivor lists, and may return errLeaderless.
func (v *swarmView) pollNodes(ctx context.Context, what string, ask func([]Node) (bool, error)) error {
	list := v.leaderWatch()
	return poll(ctx, v.o.Wait, what, func() (bool, error) {
		_, s, err := list(ctx)
		if s == nil {
			return false, err
		}
		return ask(s.Nodes)
	})
}

// pollSwarm is pollNodes for any situation.
func (v *swarmView) pollSwarm(ctx context.Context, what string, ask func(Survivor, *Serving) (bool, error)) error {
	if !v.plan().serves() {
		return v.pollNodes(ctx, what, func(nodes []Node) (bool, error) { return ask(v.o.Gather.Survivor, &Serving{Nodes: nodes}) })
	}
	return poll(ctx, v.o.Wait, what, func() (bool, error) {
		manager, s, err := v.servingManager(ctx)
		if err != nil {
			return false, err
		}
		return ask(manager, s)
	})
}

func (v *swarmView) members() members {
	m := members{list: v.servingManager, wait: v.o.Wait, progress: v.o.Progress, demoted: v.plan().Evidence.Demoted}
	if !v.plan().serves() {
		m.list = v.survivorSwarm
	}
	if v.plan().Services != nil {
		m.mayRewrite = v.plan().mayRewrite
	}
	for _, w := range v.plan().Evidence.NewWorkers {
		if w.Status.State == StateInactive {
			m.emptyHosts = append(m.emptyHosts, w.Host)
		}
	}
	return m
}

func (v *swarmView) survivorSwarm(ctx context.Context) (Survivor, *Serving, error) {
	s := &Serving{}
	err := poll(ctx, leaderTimeout, v.here()+" has a leader", func() (bool, error) {
		var listErr error
		s.Nodes, listErr = v.nodes(ctx)
		return listErr == nil, nil
	})
	return v.o.Gather.Survivor, s, err
}

func (v *swarmView) listNodes(ctx context.Context) (Survivor, []Node, error) {
	manager, s, err := v.members().list(ctx)
	if err != nil {
		return nil, nil, err
	}
	return manager, s.Nodes, nil
}

// oldPlace returns what an old node hands over. After a loss of the quorum that comes from the old log,
// because the node is removed first.
func (v *swarmView) oldPlace(ctx context.Context, id string) (Node, error) {
	if v.plan().serves() {
		_, nodes, err := v.listNodes(ctx)
		n, _ := nodeByID(nodes, id)
		n.ID = id
		return n, err
	}
	old, err := v.oldNode(id)
	if old == nil {
		return Node{ID: id}, err
	}
	n := Node{ID: id, Labels: old.Spec.Annotations.Labels, Availability: availability(old)}
	if old.Description != nil {
		n.Hostname = old.Description.Hostname
	}
	return n, nil
}

// answersAs returns the answer of a manager with that node ID at one of the addresses, or zero.
func (v *swarmView) answersAs(ctx context.Context, nodeID string, addrs ...string) Answer {
	addrs = slices.DeleteFunc(slices.Compact(addrs), func(addr string) bool { return addr == "" })
	a, _ := find.First(v.o.Gather.Prober.Probe(ctx, addrs), func(a Answer) bool { return a.NodeID == nodeID })
	return a
}
