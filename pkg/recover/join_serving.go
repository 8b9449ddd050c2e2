package recover

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
)

// errorTimeout is how long a dockerd may report an error and still recover by itself. It waits up to
// 30 s between two attempts (moby cluster.go, maxReconnectDelay).
const errorTimeout = 40 * time.Second

func (r *run) daemonOf(b Broken) (Daemon, error) {
	if b.Here {
		return r.o.Gather.Survivor, nil
	}
	for _, d := range r.o.Gather.Managers {
		if d.Name == b.Hostname {
			return d.Daemon, nil
		}
	}
	return nil, fmt.Errorf("the plan rejoins %s, but its Docker host is %w", b.Hostname, ErrNotSpecified)
}

// leaveBroken makes a dockerd on another host leave the swarm, unless it has already joined again.
func (r *run) leaveBroken(ctx context.Context, hostname string) error {
	b, d, st, err := r.awaitBroken(ctx, hostname)
	if err != nil || st.State == StateInactive {
		return err
	}
	if other := st.ClusterID; other != "" && other != r.plan().Evidence.Serving.ClusterID {
		return fmt.Errorf("%s is in swarm %s: %w", hostname, other, ErrOtherSwarm)
	}
	joined, err := r.isMember(ctx, b, st)
	if err != nil || joined {
		return err
	}
	if err := leaveSwarm(ctx, d, st); err != nil {
		return fmt.Errorf("make %s leave the swarm: %w", hostname, err)
	}
	return nil
}

// awaitBroken waits until the dockerd of a broken manager answers and no join is under way.
func (r *run) awaitBroken(ctx context.Context, hostname string) (b Broken, d Daemon, st Status, err error) {
	b, _ = r.brokenManager(hostname)
	if d, err = r.daemonOf(b); err != nil {
		return b, nil, st, err
	}
	st, err = r.awaitDaemon(ctx, Manager{Name: hostname}, d)
	return b, d, st, err
}

// isMember reports whether dockerd has rejoined the swarm as a manager.
func (r *run) isMember(ctx context.Context, b Broken, st Status) (bool, error) {
	if st.State == StateInactive {
		return false, nil
	}
	_, s, err := r.servingManager(ctx)
	if err != nil {
		return false, err
	}
	m := Manager{Name: b.Hostname, NodeID: b.NodeID, Addr: b.Addr}
	return slices.ContainsFunc(s.Nodes, func(n Node) bool {
		return n.Manager && n.ID != b.NodeID && isNode(n, m, st) || r.joinsAs(n, m, st)
	}), nil
}

// joinAsNew joins a dockerd as a new manager, and waits until it participates and its own log contains
// a new write.
func (r *run) joinAsNew(ctx context.Context, hostname string) error {
	_, d, _, err := r.awaitBroken(ctx, hostname)
	if err != nil {
		return err
	}
	return r.joinWithRetry(ctx, hostname, d, func() error { return r.joinServingOnce(ctx, hostname) })
}

// joinServingOnce joins the host, unless it has joined already, and waits until it has caught up.
func (r *run) joinServingOnce(ctx context.Context, hostname string) error {
	b, d, st, err := r.awaitBroken(ctx, hostname)
	if err != nil {
		return err
	}
	joined, err := r.isMember(ctx, b, st)
	if err != nil {
		return err
	}
	if !joined {
		if err := r.joinServing(ctx, b, d, st); err != nil {
			return err
		}
	}
	return r.catchUp(ctx, hostname, d, func() (Survivor, error) {
		if err := r.awaitVoter(ctx, hostname, d); err != nil {
			return nil, err
		}
		manager, _, err := r.servingManager(ctx)
		return manager, err
	})
}

func (r *run) joinServing(ctx context.Context, b Broken, d Daemon, st Status) error {
	manager, s, err := r.servingManager(ctx)
	if err != nil {
		return err
	}
	if st.State == StateError || st.NodeID == b.NodeID && r.isCertified(b.NodeID) { // left by a join that failed
		if err := leaveSwarm(ctx, d, st); err != nil {
			return fmt.Errorf("make %s leave the swarm after a failed join: %w", b.Hostname, err)
		}
	}
	token, err := manager.ManagerToken(ctx)
	if err != nil {
		return err
	}
	if err := r.prepareIdentity(ctx, r.plan().identity(b.NodeID), d, token); err != nil {
		return err
	}
	path, listen := r.plan().Evidence.dataPath(b.NodeID), r.plan().Evidence.listenAddr(b.NodeID, b.Addr)
	was, _ := r.plan().Evidence.Serving.node(b.NodeID)
	if set, err := nodedir.ReadSettings(r.asideDir()); b.Here && err == nil { // a broken manager's file may be damaged
		path, listen = set.DataPathAddr, listenAgain(set.ListenAddr, was.Addr, b.Addr, r.plan().Evidence.Addrs)
	}
	if host, _ := hostport.Split(was.Addr); path == host { // the data path moves with the manager
		path = ""
	}
	leader, _ := find(s.Nodes, func(n Node) bool { return n.Leader })
	join := Join{Remote: leader.Addr, Advertise: b.Addr, Listen: listen, DataPath: path, Availability: was.Availability, Token: token}
	if err := d.Join(ctx, join); err != nil {
		return fmt.Errorf("join %s: %w", b.Hostname, err)
	}
	return nil
}

// awaitVoter waits until dockerd participates, and unlocks it if necessary. Each round looks again for
// a manager with a quorum, because that manager may change.
func (r *run) awaitVoter(ctx context.Context, hostname string, d Daemon) error {
	lastHealthy := time.Now()
	var pending stopwatch
	return poll(ctx, r.o.Wait, hostname+" is Reachable", func() (bool, error) {
		manager, s, err := r.servingManager(ctx) // a joining voter may briefly leave the swarm without a leader
		if err != nil {
			return false, err
		}
		st, err := statusOf(ctx, d)
		if err != nil {
			return false, nil //nolint:nilerr // it may not be up yet
		}
		if st.State == StateLocked {
			key, err := manager.UnlockKey(ctx)
			if err != nil {
				return false, fmt.Errorf("get the unlock key: %w", err)
			}
			return false, unlockDaemon(ctx, d, key)
		}
		if st.State != StateError {
			lastHealthy = time.Now()
		}
		if time.Since(lastHealthy) > errorTimeout {
			return false, fmt.Errorf("join %s: %w: %w", hostname, errDockerdFailed, st.failure())
		}
		n, _ := s.node(st.NodeID)
		if pending.exceeds(n.Voter && st.State == StatePending, stuckTimeout) {
			return false, fmt.Errorf("%s: %w", hostname, ErrStuck)
		}
		return st.State == StateActive && n.Voter && n.Reachable, nil
	})
}

// awaitUnlocked returns the status of a dockerd that has joined. If its host has rebooted since, it
// unlocks dockerd first.
func (r *run) awaitUnlocked(ctx context.Context, b Broken, d Daemon, st Status) (Status, error) {
	if st.State != StateLocked {
		return st, nil
	}
	if joined, err := r.isMember(ctx, b, st); err != nil || !joined {
		return st, err
	}
	if err := r.awaitVoter(ctx, b.Hostname, d); err != nil {
		return st, err
	}
	return awaitNodeID(ctx, b.Hostname, d)
}

// finishJoin replaces the old node object of a manager that has joined again, and removes the nodes
// left by failed joins.
func (r *run) finishJoin(ctx context.Context, hostname string) error {
	self, err := r.replaceBrokenNode(ctx, hostname)
	if err != nil {
		return err
	}
	return r.removeStaleNodes(ctx, self)
}

// replaceBrokenNode copies the labels and the availability of the old node object to the
// new one, moves the constraints to it, and removes the old one.
func (r *run) replaceBrokenNode(ctx context.Context, hostname string) (self Node, err error) {
	b, d, st, err := r.awaitBroken(ctx, hostname)
	if err != nil {
		return self, err
	}
	manager, s, err := r.servingManager(ctx)
	if err != nil {
		return self, err
	}
	if st, err = r.awaitUnlocked(ctx, b, d, st); err != nil {
		return self, err
	}
	self = Node{ID: st.NodeID, Hostname: hostname}
	old, ok := s.node(b.NodeID)
	switch {
	case st.NodeID == b.NodeID:
		return self, r.awaitRenewal(ctx, hostname, b.NodeID)
	case !ok && st.NodeID != "":
		return self, r.rewriteConstraints(ctx, b.NodeID, st.NodeID)
	case !ok:
		return self, nil
	case st.NodeID == "" || old.Voter:
		return self, fmt.Errorf("%s is %s, and its old node %s: %w", hostname, st.State, old.describeRole(), ErrEvidenceChanged)
	}
	if err := manager.DressNode(ctx, st.NodeID, old.Labels, old.Availability); err != nil {
		return self, err
	}
	if err := r.rewriteConstraints(ctx, old.ID, st.NodeID); err != nil {
		return self, err
	}
	return self, manager.RemoveNode(ctx, old.ID)
}
