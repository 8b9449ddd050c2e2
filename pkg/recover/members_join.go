package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// WorkerJoiner is an optional interface of a Survivor, for the replacement of workers.
type WorkerJoiner interface {
	// WorkerToken returns the join token for workers.
	WorkerToken(ctx context.Context) (string, error)
}

// errorTimeout is how long a member's dockerd may report an error and still recover by itself. It waits up
// to 30 s between two attempts (moby cluster.go, maxReconnectDelay).
const errorTimeout = 40 * time.Second

// joining is a dockerd that joins the swarm.
type joining struct {
	name   string
	daemon Daemon
	// isWorker means that it gets no vote.
	isWorker bool
	// isMember reports whether a node is the one as which the dockerd with this status has joined.
	isMember func(Node, Status) bool
	// limitsErrors means that an error which lasts ends the wait even for a member.
	limitsErrors bool
	// unlockKey is called if a manager is locked.
	unlockKey func(context.Context, Survivor) (unlock.Key, error)
}

// awaitJoined waits until a dockerd participates, and unlocks it if necessary. list may return no swarm
// during an election. It returns dockerd's last status even with an error.
func (m members) awaitJoined(ctx context.Context, j joining) (st Status, err error) {
	var pending, failed stopwatch
	goal := j.name + " is Reachable"
	if j.isWorker {
		goal = j.name + " is Ready"
	}
	err = poll(ctx, m.wait, goal, func() (bool, error) {
		manager, s, err := m.list(ctx) // first, as this unlocks the survivor, which the joining dockerd may wait for
		if err != nil {
			return false, fmt.Errorf("join %s: %w", j.name, err)
		}
		if st, err = statusOf(ctx, j.daemon); err != nil {
			return false, nil //nolint:nilerr // it may not be up yet
		}
		if st.State == StateLocked && !j.isWorker {
			key, err := j.unlockKey(ctx, manager)
			if err != nil {
				return false, fmt.Errorf("get the unlock key: %w", err)
			}
			return false, unlockDaemon(ctx, j.daemon, key)
		}
		if s == nil {
			return false, nil
		}
		isMember := slices.ContainsFunc(s.Nodes, func(n Node) bool { return j.isMember(n, st) })
		n, _ := s.node(st.NodeID)
		switch {
		case st.PortHeld:
			return false, fmt.Errorf("join %s: %w: %w", j.name, errDockerdFailed, st.failure())
		case failed.exceeds(st.State == StateError, joinErrorTimeout) && !isMember:
			return false, fmt.Errorf("join %s: %w: %w", j.name, errJoinFailed, st.failure())
		case j.limitsErrors && failed.exceeds(st.State == StateError, errorTimeout):
			return false, fmt.Errorf("join %s: %w: %w", j.name, errDockerdFailed, st.failure())
		case pending.exceeds(n.Voter && st.State == StatePending, stuckTimeout):
			return false, fmt.Errorf("%s: %w", j.name, ErrStuck)
		}
		isReachableVoter := n.Voter && n.Reachable
		isReadyWorker := j.isWorker && n.Ready
		return st.State == StateActive && (isReachableVoter || isReadyWorker), nil
	})
	return st, err
}

// replaceWorker gives a host the place of a lost worker. The host joins,
// unless it is in the swarm already. The old node may have been removed.
func (m members) replaceWorker(ctx context.Context, oldID string, w NamedDaemon) error {
	manager, s, err := m.list(ctx)
	if err != nil {
		return err
	}
	st, err := statusOf(ctx, w.Daemon)
	if err != nil {
		return err
	}
	old, _ := s.node(oldID)
	isDemoted := slices.ContainsFunc(m.demoted, func(d Worker) bool { return d.NodeID == oldID })
	isWorker := !old.Manager || isDemoted
	switch {
	case isDemoted && old.Ready && !old.Manager && st.NodeID == oldID: // it has finished its demotion after all
		return nil
	case old.Ready || !isWorker || old.Voter || st.NodeID == oldID:
		return fmt.Errorf("%s is not a lost worker: %w", w.Name, ErrAlive)
	case st.NodeID != "" && !s.hasNode(st.NodeID):
		return fmt.Errorf("the host at %s is node %s: %w", w.Host, st.NodeID, ErrOtherSwarm)
	case isDemoted && isStuckAs(st, old.Hostname):
		m.progress(old.Hostname + " is stuck in its demotion. It leaves the swarm, and keeps its volumes")
		if err := w.Daemon.Leave(ctx); err != nil {
			return fmt.Errorf("make %s leave the swarm: %w", old.Hostname, err)
		}
		st = Status{Hostname: st.Hostname, State: StateInactive}
	}
	leader, _ := find.First(s.Nodes, func(n Node) bool { return n.Leader })
	if st, err = m.joinWorker(ctx, manager, w, st, Join{Remote: leader.Addr, Availability: old.Availability}); err != nil {
		return err
	}
	// The join has set the availability, and a node that was in the swarm keeps its own.
	old.ID = oldID
	old.Hostname = cmp.Or(old.Hostname, w.Name)
	old.Availability = ""
	return m.replace(ctx, old, st.NodeID)
}

// joinWorker joins a dockerd with the status st unless it has joined, and waits until it is ready.
//
// After a join that has failed in the background, dockerd reports an error and accepts no other join until it has
// left. A broken node of another swarm looks the same, so only a host that was in no swarm before is made to leave.
func (m members) joinWorker(ctx context.Context, manager Survivor, w NamedDaemon, st Status, request Join) (Status, error) {
	name := cmp.Or(st.Hostname, w.Name)
	joinsNow := st.State == StateInactive
	if joinsNow {
		m.progress(fmt.Sprintf("joining %s as a worker", name))
		if err := requestWorkerJoin(ctx, manager, w.Daemon, request); err != nil && !errors.Is(err, ErrInSwarm) {
			return st, explainJoin(err, name, request)
		}
	}
	st, err := m.awaitJoined(ctx, joining{name: name, daemon: w.Daemon, isWorker: true, isMember: func(n Node, st Status) bool { return n.ID == st.NodeID }})
	if !errors.Is(err, errJoinFailed) {
		return st, explainJoin(err, name, request)
	}
	if !joinsNow && !slices.Contains(m.emptyHosts, w.Host) {
		return st, fmt.Errorf("%w. Unless %s belongs to another swarm, run `docker swarm leave` there", explainJoin(err, name, request), name)
	}
	if leaveErr := w.Daemon.Leave(ctx); leaveErr != nil || joinsNow {
		return st, errors.Join(explainJoin(err, name, request), leaveErr)
	}
	return m.joinWorker(ctx, manager, w, Status{Hostname: name, State: StateInactive}, request)
}

func requestWorkerJoin(ctx context.Context, manager Survivor, d Daemon, request Join) (err error) {
	if request.Token, err = workerToken(ctx, manager); err != nil {
		return err
	}
	return d.Join(ctx, request)
}

func workerToken(ctx context.Context, manager Survivor) (string, error) {
	tokens, ok := manager.(WorkerJoiner)
	if !ok {
		return "", errors.New("the Docker client is not a WorkerJoiner")
	}
	return tokens.WorkerToken(ctx)
}
