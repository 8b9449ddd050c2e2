package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// verifyFailover stops the leader's dockerd if the survivor leads, waits until another manager leads,
// and starts dockerd again. Only this host's dockerd can be stopped from here. If another manager
// leads already, nothing is tested, and the journal records that.
func (v *verifier) verifyFailover(ctx context.Context) error {
	d := v.o.Gather.Survivor
	if _, err := d.Nodes(ctx); err != nil { // an election is under way, or an earlier run ended while dockerd was down
		if err := v.awaitSurvivorReady(ctx); err != nil {
			return err
		}
	}
	if err := v.withLease(ctx, d, v.stopLeaderIfSafe); err != nil || !v.journal.LeaderStopped {
		return err
	}
	return v.verifyNodes(ctx) // dockerd may have returned without overlay networks, or as a down node
}

// stopLeaderIfSafe first checks that enough managers are reachable.
func (v *verifier) stopLeaderIfSafe(ctx context.Context) error {
	nodes, err := v.o.Gather.Survivor.Nodes(ctx)
	if err != nil {
		return err
	}
	if t := tallyOf(nodes); t.reachable < 3 || !t.stopped(Node{Voter: true, Reachable: true}).hasQuorum() {
		return v.skipFailover(fmt.Sprintf("the swarm cannot lose another manager (%s)", t))
	}
	leader := Node{Hostname: "another manager"}
	if i := slices.IndexFunc(nodes, func(n Node) bool { return n.Leader }); i >= 0 {
		leader = nodes[i]
	}
	self := v.plan().Evidence.Contents.NodeID
	switch {
	case leader.ID == self:
		err = v.switchLeader(ctx, self)
	case v.journal.LeaderStopped:
		v.o.Progress(leader.Hostname + " has been the leader since the old leader was stopped")
	default:
		err = v.skipFailover(leader.Hostname + " is the leader, and only this host's dockerd can be stopped")
	}
	if err != nil && !v.journal.LeaderStopped {
		return err
	}
	return errors.Join(err, v.awaitSurvivorReady(ctx))
}

func (v *verifier) skipFailover(why string) error {
	v.o.Progress("failover was not tested: " + why)
	v.journal.Unproven = why
	return v.journal.save()
}

func (v *verifier) switchLeader(ctx context.Context, self string) error {
	if err := checkStop(ctx, v.o.Control); err != nil {
		return err
	}
	begin := time.Now()
	v.journal.LeaderStopped = true
	if err := v.journal.save(); err != nil {
		return err
	}
	if err := v.o.Control.Stop(ctx); err != nil {
		return err
	}
	leader := ""
	err := poll(ctx, leaderTimeout, "another manager takes over from "+v.here(), func() (bool, error) {
		leader = v.otherLeader(ctx, self)
		return leader != "", nil
	})
	if err == nil {
		v.o.Progress(fmt.Sprintf("%s took over %s after the leader was stopped", leader, units.Seconds(time.Since(begin))))
	}
	return errors.Join(err, startAgain(ctx, v.o.Control))
}

func (v *verifier) otherLeader(ctx context.Context, self string) string {
	for _, m := range v.o.Gather.Managers {
		nodes, err := m.Daemon.Nodes(ctx)
		if err != nil {
			continue
		}
		if n, ok := find.First(nodes, func(n Node) bool { return n.Leader && n.ID != self }); ok {
			return cmp.Or(n.Hostname, n.ID)
		}
	}
	return ""
}

// awaitSurvivorReady starts the survivor, unlocks it if necessary, and waits until it is
// a reachable voter and accepts tasks. A rebalance may follow.
func (v *verifier) awaitSurvivorReady(ctx context.Context) error {
	if err := v.o.Control.Start(ctx); err != nil {
		return err
	}
	d := v.o.Gather.Survivor
	return poll(ctx, leaderTimeout+v.loadTimeout(), v.here()+" is Reachable and Ready", func() (bool, error) {
		st, err := d.Status(ctx)
		if err != nil {
			return false, nil //nolint:nilerr // it may not be up yet
		}
		if st.State == StateLocked {
			return false, unlockDaemon(ctx, d, v.o.Gather.Key)
		}
		nodes, err := d.Nodes(ctx)
		return err == nil && slices.ContainsFunc(nodes, func(n Node) bool {
			return n.ID == st.NodeID && n.Voter && n.Reachable && n.Ready
		}), nil
	})
}
