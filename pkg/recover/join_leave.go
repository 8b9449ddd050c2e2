package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// leaveLost makes a dockerd leave the lost swarm. It refuses if dockerd is in another swarm, or its
// swarm is not lost.
func (j *joiner) leaveLost(ctx context.Context, m Manager, d Daemon, st Status) error {
	if st.State == StateInactive {
		return nil
	}
	if other := st.ClusterID; other != "" && other != j.plan().Evidence.Contents.ClusterID {
		return fmt.Errorf("%s is in swarm %s: %w", m.Name, other, ErrOtherSwarm)
	}
	if err := m.refuseUnexpected(st); err != nil {
		return err
	}
	if err := j.refuseUnknown(ctx, m, st); err != nil {
		return err
	}
	if st.Control && j.followsAnother(ctx, d) {
		return fmt.Errorf("%s follows another leader: %w", m.Name, ErrQuorumAlive)
	}
	j.o.Progress(m.Name + " is leaving the lost swarm")
	err := j.leaveSwarm(ctx, m.Name, d, st)
	if errors.Is(err, context.DeadlineExceeded) { // dockerd holds a lock while it is unlocked without a leader
		err = fmt.Errorf("dockerd is not responding (restart it on that host, then retry): %w", err)
	}
	if err != nil {
		return fmt.Errorf("make %s leave the lost swarm: %w", m.Name, err)
	}
	return nil
}

// followsAnother reports whether dockerd has a leader that does not lead the recovered swarm.
func (j *joiner) followsAnother(ctx context.Context, d Daemon) bool {
	nodes, err := d.Nodes(ctx)
	i := slices.IndexFunc(nodes, func(n Node) bool { return n.Leader && n.ID != j.plan().Evidence.Contents.NodeID })
	if err != nil || i < 0 {
		return false
	}
	ours, err := j.view.nodes(ctx)
	return err != nil || !slices.ContainsFunc(ours, func(n Node) bool { return n.ID == nodes[i].ID && n.Leader })
}

// refuseUnknown refuses a dockerd that reports no cluster, as workers do, if its node was never in the
// lost swarm.
func (j *joiner) refuseUnknown(ctx context.Context, m Manager, st Status) error {
	if st.ClusterID != "" || st.NodeID == "" || st.NodeID == m.NodeID {
		return nil
	}
	nodes, err := j.view.nodes(ctx)
	if err == nil && slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == st.NodeID }) {
		return nil // it joined in a run that was killed
	}
	old, err := j.oldNode(st.NodeID)
	if err == nil && old == nil {
		err = fmt.Errorf("%s is node %s, which was not in this swarm: %w", m.Name, st.NodeID, ErrOtherSwarm)
	}
	return err
}

// leaveSwarm makes a dockerd leave its swarm. It fails if dockerd's port is in use: such a dockerd
// could not join, and would leave a node object behind when it tries.
func (j *joiner) leaveSwarm(ctx context.Context, name string, d Daemon, st Status) error {
	if err := j.leave(ctx, name, d); err != nil {
		return err
	}
	if st.PortHeld {
		return st.failure()
	}
	return nil
}

// leave notes a manager's containers first, because leaving disconnects them from all attachable networks
// for good (moby, clearAttachableNetworks).
func (j *joiner) leave(ctx context.Context, name string, d Daemon) error {
	isNamed := slices.ContainsFunc(j.o.Gather.Managers, func(m NamedDaemon) bool { return m.Name == name })
	if starter, ok := j.o.Overlay.(ContainerStarter); ok && isNamed {
		if err := starter.NoteContainers(ctx, name); err != nil {
			return err
		}
	}
	return d.Leave(ctx)
}

// leaveRewound makes a manager leave the swarm that is rewound. It checks that dockerd is in no swarm
// and that nothing answers on the manager's port. Without this manager the others may have no leader
// for a while, and then answer late.
func (j *joiner) leaveRewound(ctx context.Context, name string) error {
	m, d, err := j.namedManager(name)
	if err != nil {
		return err
	}
	return poll(ctx, j.o.Wait, name+" has left", func() (bool, error) {
		st, err := d.Status(ctx)
		if err != nil {
			return false, nil //nolint:nilerr // it answers once there is a leader
		}
		if other := st.ClusterID; other != "" && other != j.plan().Evidence.Contents.ClusterID {
			return false, fmt.Errorf("%s is in swarm %s: %w", name, other, ErrOtherSwarm)
		}
		if st.ClusterID == "" && st.NodeID != "" && !j.plan().Evidence.wasVoter(st.NodeID) {
			return false, fmt.Errorf("%s is node %s, which is not a manager of this swarm: %w", name, st.NodeID, ErrOtherSwarm)
		}
		if err := m.refuseUnexpected(st); err != nil {
			return false, err
		}
		if st.State == StateInactive {
			return j.dir.isUnreachable(ctx, m.NodeID), nil
		}
		if err := j.leave(ctx, name, d); err != nil {
			return false, fmt.Errorf("make %s leave the swarm: %w", name, err)
		}
		return false, nil
	})
}
