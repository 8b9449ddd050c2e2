package recover

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// ErrStuck is returned by Run for a voter that does not participate, even after it joined a second
// time.
//
// It happens when the leader dies right after it has admitted a manager. The next leader sends that
// manager a raft snapshot from before the join. The manager takes its list of members from that raft
// snapshot, finds no peer to reply to ("failed to find longest active peer", swarmkit transport.go),
// and stays pending. On Docker 20.10.24 that did not change within 20 minutes; a restart of dockerd
// was not tried. If its answer to the snapshot is lost, the manager is stuck too, but active and
// reachable (Docker 26.1.5): the swarm accepts writes, and the manager's own log shows none.
var ErrStuck = errors.New("the manager has a vote but does not participate in raft")

// stuckTimeout is how long a voter may be pending while the swarm has a leader, and how
// long an active one may show no progress while writes are accepted. It may be catching
// up.
const stuckTimeout = 90 * time.Second

// errLeaderless means that the swarm has had no leader for longer than elections take. The manager
// that was joining has a vote but exited without its log.
var errLeaderless = errors.New("the swarm has lost its leader")

// errJoinFailed means that dockerd abandoned a join. Without a leader it had continued the join in the
// background (Docker 20.10.24). It tries again by itself only if it was a member before (moby
// daemon/cluster/noderunner.go).
var errJoinFailed = errors.New("dockerd has abandoned the join")

// errDockerdFailed means that a joining dockerd reports an error from which it does not recover.
var errDockerdFailed = errors.New("dockerd failed")

// joinErrorTimeout is how long a joining dockerd may report an error without being a member.
const joinErrorTimeout = 15 * time.Second

// joinWithRetry joins a dockerd. It tries again if a killed run has just joined it, if dockerd
// crashed, or if the join made the leader step down. If dockerd is stuck, it is evicted and joins once
// more.
func (j *joiner) joinWithRetry(ctx context.Context, name string, d Daemon, join func() error) error {
	err := join()
	switch {
	case errors.Is(err, ErrInSwarm), errors.Is(err, errJoinFailed):
		err = join()
	case errors.Is(err, errLeaderless), err != nil && !errors.Is(err, ErrTimeout) && j.hasCrashed(ctx, name, d):
		err = j.joinAfterCrash(ctx, name, d, join)
	}
	if !errors.Is(err, ErrStuck) {
		return err
	}
	if err := j.evict(ctx, name, d); err != nil {
		return err
	}
	return join()
}

// hasCrashed reports whether dockerd crashed during a join; a slow dockerd does not count. Its host
// restarts it. Docker 20.10.24 may panic if a host joins right after it left (libnetwork,
// clusterAgentInit).
func (j *joiner) hasCrashed(ctx context.Context, name string, d Daemon) bool {
	_, err := statusOf(ctx, d)
	if err == nil || errors.Is(err, ErrTimeout) || ctx.Err() != nil {
		return false
	}
	j.o.Progress(fmt.Sprintf("dockerd on %s exited during the join: %v", name, err))
	return true
}

// joinAfterCrash waits for dockerd and joins it again. dockerd may have a vote, and without it there
// may be no leader.
func (j *joiner) joinAfterCrash(ctx context.Context, name string, d Daemon, join func() error) error {
	if _, err := j.awaitDaemon(ctx, Manager{Name: name}, d); err != nil {
		return err
	}
	if err := j.restartSurvivor(ctx); err != nil {
		return err
	}
	return join()
}

// evict removes a stuck voter from raft and makes its dockerd leave the swarm, so that it can join
// again.
func (j *joiner) evict(ctx context.Context, name string, d Daemon) error {
	st, err := statusOf(ctx, d)
	if err != nil {
		return err
	}
	j.o.Progress(fmt.Sprintf("%s joined while the leader was lost and cannot participate in raft. Removing its vote and rejoining it", name))
	if err := j.expel(ctx, name, d, st.NodeID); err != nil {
		return fmt.Errorf("remove the vote of %s: %w", name, err)
	}
	return nil
}

// expel removes the vote of a dockerd and makes it leave. It removes its node unless the ID is kept.
func (j *joiner) expel(ctx context.Context, name string, d Daemon, id string) error {
	remove := j.view.members().evict
	if j.keepsID(id) {
		remove = j.view.members().removeVote
	}
	if err := remove(ctx, id); err != nil {
		return err
	}
	return j.leave(ctx, name, d)
}
