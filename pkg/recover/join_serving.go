package recover

import (
	"context"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
)

func (b Broken) manager() Manager { return Manager{Name: b.Hostname, NodeID: b.NodeID, Addr: b.Addr} }

func (j *joiner) daemonOf(b Broken) (Daemon, error) {
	if b.Here {
		return j.o.Gather.Survivor, nil
	}
	for _, d := range j.o.Gather.Managers {
		if d.Name == b.Hostname {
			return d.Daemon, nil
		}
	}
	return nil, fmt.Errorf("the plan rejoins %s, but its Docker host is %w", b.Hostname, ErrNotSpecified)
}

// leaveBroken makes a dockerd on another host leave the swarm, unless it has already joined again.
func (j *joiner) leaveBroken(ctx context.Context, hostname string) error {
	b, d, st, err := j.awaitBroken(ctx, hostname)
	if err != nil || st.State == StateInactive {
		return err
	}
	if other := st.ClusterID; other != "" && other != j.plan().Evidence.Serving.ClusterID {
		return fmt.Errorf("%s is in swarm %s: %w", hostname, other, ErrOtherSwarm)
	}
	joined, err := j.hasJoined(ctx, b.manager(), st)
	if err != nil || joined {
		return err
	}
	if err := j.leaveSwarm(ctx, b.Hostname, d, st); err != nil {
		return fmt.Errorf("make %s leave the swarm: %w", hostname, err)
	}
	return nil
}

// awaitBroken waits until the dockerd of a broken manager answers and no join is under way.
func (j *joiner) awaitBroken(ctx context.Context, hostname string) (b Broken, d Daemon, st Status, err error) {
	b, _ = j.brokenManager(hostname)
	if d, err = j.daemonOf(b); err != nil {
		return b, nil, st, err
	}
	st, err = j.awaitDaemon(ctx, Manager{Name: hostname}, d)
	return b, d, st, err
}

// joinAsNew joins a dockerd as a new manager, and waits until it participates and its own log contains
// a new write.
func (j *joiner) joinAsNew(ctx context.Context, hostname string) error {
	b, d, _, err := j.awaitBroken(ctx, hostname)
	if err != nil {
		return err
	}
	return j.joinWithRetry(ctx, hostname, d, func() error { return j.joinOnce(ctx, b.manager(), d) })
}

// prepareBroken returns the request with which a broken manager joins.
func (j *joiner) prepareBroken(ctx context.Context, m Manager, d Daemon, st Status) (Join, error) {
	b, _ := j.brokenManager(m.Name)
	manager, s, err := j.view.servingManager(ctx)
	if err != nil {
		return Join{}, err
	}
	if st.State == StateError || (st.NodeID == b.NodeID && j.isCertified(b.NodeID)) { // left by a join that failed
		if err := j.leaveSwarm(ctx, b.Hostname, d, st); err != nil {
			return Join{}, fmt.Errorf("make %s leave the swarm after a failed join: %w", b.Hostname, err)
		}
	}
	path := j.plan().Evidence.dataPath(b.NodeID)
	listen := j.plan().Evidence.listenAddr(b.NodeID, b.Addr)
	was, _ := j.plan().Evidence.Serving.node(b.NodeID)
	if set, err := nodedir.ReadSettings(j.asideDir()); b.Here && err == nil { // a broken manager's file may be damaged
		path, listen = set.DataPathAddr, listenAgain(set.ListenAddr, was.Addr, b.Addr, j.plan().Evidence.Addrs)
	}
	if host, _ := hostport.Split(was.Addr); path == host { // the data path moves with the manager
		path = ""
	}
	leader, _ := find.First(s.Nodes, func(n Node) bool { return n.Leader })
	token, err := j.joinToken(ctx, manager)
	return Join{Remote: leader.Addr, Advertise: b.Addr, Listen: listen, DataPath: path, Availability: was.Availability, Token: token}, err
}

// awaitUnlocked returns the status of a dockerd that has joined. If its host has rebooted since, it
// unlocks dockerd first.
func (j *joiner) awaitUnlocked(ctx context.Context, b Broken, d Daemon, st Status) (Status, error) {
	if st.State != StateLocked {
		return st, nil
	}
	if joined, err := j.hasJoined(ctx, b.manager(), st); err != nil || !joined {
		return st, err
	}
	if err := j.awaitVoter(ctx, b.manager(), d); err != nil {
		return st, err
	}
	return awaitNodeID(ctx, b.Hostname, d)
}

// finishJoin replaces the old node object of a manager that has joined again, and removes the nodes
// left by failed joins.
func (j *joiner) finishJoin(ctx context.Context, hostname string) error {
	b, d, st, err := j.awaitBroken(ctx, hostname)
	if err != nil {
		return err
	}
	if st, err = j.awaitUnlocked(ctx, b, d, st); err != nil {
		return err
	}
	if st.NodeID == "" {
		return fmt.Errorf("%s is %s, and not in the swarm: %w", hostname, st.State, ErrEvidenceChanged)
	}
	if err := j.replaceNode(ctx, hostname, b.NodeID, st.NodeID); err != nil {
		return err
	}
	return j.removeStaleNodes(ctx, Node{ID: st.NodeID, Hostname: hostname})
}
