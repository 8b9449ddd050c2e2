package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// rejoin brings one manager back as a new raft member: it leaves the old swarm and joins
// again. It never copies a raft directory. A member that a killed run left half joined
// never leaves: it already is a voter, and without it there would be no quorum
// (moby#30847).
func (r *run) rejoin(ctx context.Context, name string) error {
	m, d, err := r.namedManager(name)
	if err != nil {
		return err
	}
	if err := r.joinWithRetry(ctx, name, d, func() error { return r.joinOnce(ctx, m, d) }); err != nil {
		return err
	}
	st, err := awaitNodeID(ctx, name, d)
	if err != nil {
		return err
	}
	if st.NodeID == m.NodeID && slices.Contains(r.plan().NewIDs, m.NodeID) {
		r.o.Progress(name + " has rejoined by itself under its old node ID: removing that node")
		if err := r.expel(ctx, d, st.NodeID); err != nil {
			return err
		}
		return r.rejoin(ctx, name)
	}
	if err := r.replaceNode(ctx, m, st); err != nil {
		return err
	}
	return r.removeStaleNodes(ctx, Node{ID: st.NodeID, Hostname: name})
}

// awaitNodeID returns the status of a dockerd that participates, once it reports its node ID. During
// an election that can take a while.
func awaitNodeID(ctx context.Context, name string, d Daemon) (st Status, err error) {
	err = poll(ctx, leaderTimeout, name+" reports its node ID", func() (bool, error) {
		var statusErr error
		st, statusErr = statusOf(ctx, d)
		return statusErr == nil && st.NodeID != "", nil
	})
	return st, err
}

// joinOnce joins the host, unless it has joined already, and waits until it has caught up.
func (r *run) joinOnce(ctx context.Context, m Manager, d Daemon) error {
	st, err := r.awaitDaemon(ctx, m, d)
	if err != nil {
		return err
	}
	joined, err := r.hasJoined(ctx, m, st)
	if err != nil {
		return err
	}
	if !joined {
		// A held dockerd may answer, for example after a reboot. Unless it is released, its agent
		// would stop it.
		if r.releaseHeld(ctx, m) {
			if st, err = r.awaitDaemon(ctx, m, d); err != nil {
				return err
			}
		}
		if err := r.join(ctx, m, d, st); err != nil {
			return err
		}
	}
	return r.catchUp(ctx, m.Name, d, func() (Survivor, error) {
		return r.o.Gather.Survivor, r.awaitReachable(ctx, m, d)
	})
}

func (r *run) join(ctx context.Context, m Manager, d Daemon, st Status) error {
	if err := r.leaveLost(ctx, m, d, st); err != nil {
		return err
	}
	token, err := r.managerToken(ctx)
	if err != nil {
		return err
	}
	id := r.plan().identity(m.NodeID)
	id.IsOldNode = id.IsOldNode || st.NodeID == m.NodeID
	if err := r.prepareIdentity(ctx, id, d, token); err != nil {
		return err
	}
	e := &r.plan().Evidence
	join := Join{Remote: r.plan().Address, Advertise: m.Addr, Listen: e.listenAddr(m.NodeID, m.Addr), DataPath: e.dataPath(m.NodeID), Token: token}
	old, err := r.oldNode(m.NodeID)
	if err != nil {
		return err
	}
	if old != nil { // a drained node must not start tasks
		join.Availability = availability(old)
	}
	if err := d.Join(ctx, join); err != nil {
		return fmt.Errorf("join %s: %w", m.Name, err)
	}
	return nil
}

// managerToken returns errLeaderless if the dockerd that has just left was needed for the quorum: it
// may have rejoined by itself just before.
func (r *run) managerToken(ctx context.Context) (string, error) {
	if err := r.pollNodes(ctx, "the survivor lists its nodes", func([]Node) (bool, error) { return true, nil }); err != nil {
		return "", err
	}
	return r.o.Gather.Survivor.ManagerToken(ctx)
}

func (r *run) hasJoined(ctx context.Context, m Manager, st Status) (joined bool, err error) {
	if st.State == StateInactive {
		return false, nil
	}
	err = poll(ctx, leaderTimeout, "the survivor lists its nodes", func() (bool, error) {
		nodes, err := r.nodes(ctx)
		if err != nil {
			return false, nil //nolint:nilerr // a joining voter may briefly leave the swarm without a leader
		}
		joined = slices.ContainsFunc(nodes, func(n Node) bool {
			return (isNode(n, m, st) || r.joinsAs(n, m, st)) && r.plan().duplicateOf(nodes, n) == ""
		})
		return true, nil
	})
	if errors.Is(err, ErrTimeout) {
		err = fmt.Errorf("%w: %w", errLeaderless, err)
	}
	return joined, err
}

// isNode reports whether n is the node of this dockerd. That node has a new node ID, or its old one
// and a vote if it rejoined by itself. The old ID without a vote is only a remnant of the lost
// manager. A locked dockerd does not report its ID; then the host name decides, or the address,
// because the name appears last.
func isNode(n Node, m Manager, st Status) bool {
	if st.NodeID == "" {
		return n.Voter && (n.Hostname == m.Name || n.Addr != "" && n.Addr == m.Addr)
	}
	return n.Manager && n.ID == st.NodeID && (n.ID != m.NodeID || n.Voter)
}

func (r *run) awaitReachable(ctx context.Context, m Manager, d Daemon) error {
	var pending, failed stopwatch
	var st Status
	lastLeader, timeout := time.Now(), leaderTimeout+r.loadTimeout()
	err := poll(ctx, r.o.Wait, m.Name+" is Reachable", func() (bool, error) {
		nodes, nodesErr := r.nodes(ctx) // first, as this unlocks the survivor, which the joining dockerd may wait for
		if nodesErr == nil {
			lastLeader = time.Now()
		}
		if time.Since(lastLeader) > timeout {
			return false, fmt.Errorf("join %s: %w: %w", m.Name, errLeaderless, nodesErr)
		}
		var err error
		st, err = statusOf(ctx, d)
		if err != nil || nodesErr != nil && st.State != StateLocked {
			return false, nil //nolint:nilerr // it may not be up yet
		}
		if st.State == StateLocked {
			return false, unlockDaemon(ctx, d, r.o.Gather.Key)
		}
		if st.PortHeld {
			return false, fmt.Errorf("join %s: %w: %w", m.Name, errDockerdFailed, st.failure())
		}
		member := slices.ContainsFunc(nodes, func(n Node) bool { return isNode(n, m, st) })
		if failed.exceeds(st.State == StateError && !member, joinErrorTimeout) {
			return false, fmt.Errorf("join %s: %w: %w", m.Name, errJoinFailed, st.failure())
		}
		n, _ := nodeByID(nodes, st.NodeID)
		if pending.exceeds(n.Voter && st.State == StatePending, stuckTimeout) {
			return false, fmt.Errorf("%s: %w", m.Name, ErrStuck)
		}
		return st.State == StateActive && n.Voter && n.Reachable, nil
	})
	return r.explainMissingCA(err, st)
}

// explainMissingCA adds ErrCAUnavailable to a timeout if dockerd still waits for a certificate from an
// external CA.
func (r *run) explainMissingCA(err error, st Status) error {
	c := r.plan().Evidence.Certificate
	if !errors.Is(err, ErrTimeout) || !c.ExternalCA && !c.AsksOutside || st.State != StatePending || st.NodeID != "" {
		return err
	}
	return fmt.Errorf("%w: %w", ErrCAUnavailable, err)
}

func (r *run) namedManager(name string) (Manager, Daemon, error) {
	for _, m := range r.plan().Evidence.Managers {
		for _, d := range r.o.Gather.Managers {
			if m.Name == name && d.Name == name {
				return m, d.Daemon, nil
			}
		}
	}
	return Manager{}, nil, fmt.Errorf("the plan rejoins %s, but its Docker host is %w", name, ErrNotSpecified)
}

// retryInterval is the pause between two attempts to reach an unreachable dockerd. Over ssh each
// attempt is a login.
const retryInterval = time.Second

func (r *run) awaitDaemon(ctx context.Context, m Manager, d Daemon) (st Status, err error) {
	var asked time.Time
	var statusErr error
	err = poll(ctx, r.o.Wait, "dockerd on "+m.Name+" answers", func() (bool, error) {
		if st, statusErr = statusOf(ctx, d); statusErr == nil {
			return st.State != StatePending || st.NodeID != "", nil
		}
		warned := !asked.IsZero()
		if time.Since(asked) >= releaseInterval {
			r.releaseHeld(ctx, m)
			r.releaseForgotten(ctx, m)
			asked = time.Now()
		}
		if !warned {
			r.o.Progress(fmt.Sprintf("waiting for dockerd on %s. Start it now, but do not start any other manager (%v)", m.Name, statusErr))
		}
		_ = await.Sleep(ctx, retryInterval) // the next call reports that ctx is done
		return false, nil
	})
	if err != nil && statusErr != nil {
		err = fmt.Errorf("%w: %w", err, statusErr)
	}
	return st, r.explainMissingCA(err, st)
}

// replaceNode copies the labels and the availability of the old node object to the new
// one, moves the constraints to it, and removes the old one.
func (r *run) replaceNode(ctx context.Context, m Manager, st Status) error {
	if m.NodeID == "" { // the host is new
		return nil
	}
	if st.NodeID == m.NodeID {
		return r.awaitRenewal(ctx, m.Name, m.NodeID)
	}
	if err := r.inherit(ctx, m.NodeID, st.NodeID); err != nil {
		return err
	}
	return r.removeNode(ctx, m.NodeID)
}

// inherit gives a node the labels, the availability and the constraints of an old node.
func (r *run) inherit(ctx context.Context, oldID, newID string) error {
	old, err := r.oldNode(oldID)
	if err != nil {
		return err
	}
	if old != nil {
		if err := r.o.Gather.Survivor.DressNode(ctx, newID, old.Spec.Annotations.Labels, availability(old)); err != nil {
			return err
		}
	}
	return r.rewriteConstraints(ctx, oldID, newID)
}

func availability(n *api.Node) string { return strings.ToLower(n.Spec.Availability.String()) }

// removeUnreachablePeers removes the node objects of old voters that were unreachable. It keeps those
// that are voters again: a manager that was only partitioned rejoins by itself and needs its node
// object for that. So does a manager that keeps its node ID.
func (r *run) removeUnreachablePeers(ctx context.Context) error {
	for _, p := range r.plan().Evidence.Peers {
		if r.plan().keeps(p.NodeID) || p.Alive && !slices.Contains(r.plan().NewIDs, p.NodeID) {
			continue
		}
		if err := r.removeNode(ctx, p.NodeID); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) removeNode(ctx context.Context, id string) error {
	nodes, err := r.o.Gather.Survivor.Nodes(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == id && !n.Voter }) {
		return nil
	}
	return r.o.Gather.Survivor.RemoveNode(ctx, id)
}

// oldNode returns the node object from before the recovery, nil for a new host.
func (r *run) oldNode(id string) (*api.Node, error) {
	if id == "" {
		return nil, nil
	}
	was, err := r.initialSwarm()
	if err != nil {
		return nil, err
	}
	return was.nodes[id], nil
}
