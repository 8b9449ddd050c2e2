package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// joiner brings other hosts into the swarm. A join can cost the swarm its leader, and the repair makes a manager join
// again, so it does both. In the journal, it writes Certified, LostIDs, Relabeled and Done.
type joiner struct {
	*runState
	view *swarmView
	dir  *directory
	// released are the node IDs of the managers whose agents have started their dockerd processes.
	released []string
}

// rejoin brings one manager back as a new raft member: it leaves the old swarm and joins
// again. It never copies a raft directory. A member that a killed run left half joined
// never leaves: it already is a voter, and without it there would be no quorum
// (moby#30847).
func (j *joiner) rejoin(ctx context.Context, name string) error {
	m, d, err := j.namedManager(name)
	if err != nil {
		return err
	}
	if err := j.joinWithRetry(ctx, name, d, func() error { return j.joinOnce(ctx, m, d) }); err != nil {
		return err
	}
	st, err := awaitNodeID(ctx, name, d)
	if err != nil {
		return err
	}
	if st.NodeID == m.NodeID && slices.Contains(j.plan().NewIDs, m.NodeID) {
		j.o.Progress(name + " has rejoined by itself under its old node ID: removing that node")
		if err := j.expel(ctx, name, d, st.NodeID); err != nil {
			return err
		}
		return j.rejoin(ctx, name)
	}
	if err := j.replaceNode(ctx, name, m.NodeID, st.NodeID); err != nil {
		return err
	}
	return j.removeStaleNodes(ctx, Node{ID: st.NodeID, Hostname: name})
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
func (j *joiner) joinOnce(ctx context.Context, m Manager, d Daemon) error {
	st, err := j.awaitDaemon(ctx, m, d)
	if err != nil {
		return err
	}
	joined, err := j.hasJoined(ctx, m, st)
	if err != nil {
		return err
	}
	// A held dockerd may answer, for example after a reboot. Unless it is released, its agent would stop it.
	if !joined && j.releaseHeld(ctx, m) {
		if st, err = j.awaitDaemon(ctx, m, d); err != nil {
			return err
		}
	}
	if !joined {
		if err := j.join(ctx, m, d, st); err != nil {
			return err
		}
	}
	if j.plan().JoinFault != "" { // a worker has no log
		return j.awaitVoter(ctx, m, d)
	}
	return j.catchUp(ctx, m.Name, d, func() (Survivor, error) {
		if err := j.awaitVoter(ctx, m, d); err != nil || !j.plan().serves() {
			return j.o.Gather.Survivor, err
		}
		manager, _, err := j.view.servingManager(ctx)
		return manager, err
	})
}

func (j *joiner) join(ctx context.Context, m Manager, d Daemon, st Status) error {
	prepare := j.prepareRejoin
	if j.plan().serves() {
		prepare = j.prepareBroken
	}
	id := j.plan().identity(m.NodeID)
	id.IsOldNode = id.IsOldNode || (st.NodeID == m.NodeID && !j.plan().serves())
	join, err := prepare(ctx, m, d, st)
	if err != nil {
		return err
	}
	if err := j.prepareIdentity(ctx, id, d, join.Token); err != nil {
		return err
	}
	if err := d.Join(ctx, join); err != nil {
		return explainJoin(fmt.Errorf("join %s: %w", m.Name, err), m.Name, join)
	}
	return nil
}

// prepareRejoin makes a dockerd leave the lost swarm, and returns its request to join the recovered one.
func (j *joiner) prepareRejoin(ctx context.Context, m Manager, d Daemon, st Status) (join Join, err error) {
	if err := j.leaveLost(ctx, m, d, st); err != nil {
		return join, err
	}
	e := &j.plan().Evidence
	join = Join{Remote: j.plan().Address, Advertise: m.Addr, Listen: e.listenAddr(m.NodeID, m.Addr), DataPath: e.dataPath(m.NodeID)}
	if join.Token, err = j.managerToken(ctx); err != nil {
		return join, err
	}
	old, err := j.view.oldPlace(ctx, m.NodeID)
	join.Availability = old.Availability // a drained node must not start tasks
	return join, err
}

// managerToken returns errLeaderless if the dockerd that has just left was needed for the quorum: it
// may have rejoined by itself just before.
func (j *joiner) managerToken(ctx context.Context) (string, error) {
	if err := j.view.pollNodes(ctx, j.here()+" has a leader", func([]Node) (bool, error) { return true, nil }); err != nil {
		return "", err
	}
	return j.joinToken(ctx, j.o.Gather.Survivor)
}

// joinToken returns the token with which the host of a manager joins.
func (j *joiner) joinToken(ctx context.Context, manager Survivor) (string, error) {
	if j.plan().JoinFault != "" {
		return workerToken(ctx, manager)
	}
	return manager.ManagerToken(ctx)
}

// hasJoined reports whether a dockerd has rejoined the swarm in its planned role.
func (j *joiner) hasJoined(ctx context.Context, m Manager, st Status) (bool, error) {
	if st.State == StateInactive {
		return false, nil
	}
	_, nodes, err := j.view.listNodes(ctx)
	serves := j.plan().serves()
	if errors.Is(err, ErrTimeout) && !serves {
		err = fmt.Errorf("%w: %w", errLeaderless, err)
	}
	if err == nil && j.plan().JoinFault != "" {
		_, isListed := nodeByID(nodes, st.NodeID)
		isOld, err := j.knownToPlan(st.NodeID)
		return isListed && !isOld && st.State != StateError, err
	}
	return slices.ContainsFunc(nodes, func(n Node) bool {
		isBroken := serves && (!n.Manager || n.ID == m.NodeID) // in a swarm with a quorum, no manager rejoins by itself
		hasItsRole := (isNode(n, m, st) && !isBroken) || j.joinsAs(n, m, st)
		return hasItsRole && j.plan().duplicateOf(nodes, n) == ""
	}), err
}

// awaitVoter waits until a manager participates, and unlocks it if necessary. With a Plan.JoinFault, it waits
// for a ready worker.
func (j *joiner) awaitVoter(ctx context.Context, m Manager, d Daemon) error {
	all := j.view.members()
	host := joining{name: m.Name, daemon: d, isMember: func(n Node, st Status) bool { return isNode(n, m, st) }}
	if j.plan().serves() { // the unlock key may be known only to the other managers
		host.limitsErrors, host.isMember = true, func(Node, Status) bool { return true }
		host.unlockKey = func(ctx context.Context, manager Survivor) (unlock.Key, error) { return manager.UnlockKey(ctx) }
	} else { // the survivor may need the joining dockerd for its quorum, so the wait must go on without a leader
		all.list = j.view.leaderWatch()
		host.unlockKey = func(context.Context, Survivor) (unlock.Key, error) { return j.o.Gather.Key, nil }
	}
	if j.plan().JoinFault != "" {
		host.isWorker = true
		host.isMember = func(n Node, st Status) bool { return n.ID == st.NodeID }
	}
	st, err := all.awaitJoined(ctx, host)
	return explainJoin(j.explainMissingCA(err, st), m.Name, Join{Remote: j.plan().Address, Advertise: m.Addr})
}

// explainMissingCA adds ErrCAUnavailable to a timeout if dockerd still waits for a certificate from an
// external CA.
func (j *joiner) explainMissingCA(err error, st Status) error {
	c := j.plan().Evidence.Certificate
	usesExternalCA := c.ExternalCA || c.AsksOutside
	awaitsCertificate := st.State == StatePending && st.NodeID == ""
	if !errors.Is(err, ErrTimeout) || !usesExternalCA || !awaitsCertificate {
		return err
	}
	return fmt.Errorf("%w: %w", ErrCAUnavailable, err)
}

// retryInterval is the pause between two attempts to reach an unreachable dockerd. Over ssh each
// attempt is a login.
const retryInterval = time.Second

func (j *joiner) awaitDaemon(ctx context.Context, m Manager, d Daemon) (st Status, err error) {
	var asked time.Time
	var statusErr error
	err = poll(ctx, j.o.Wait, "dockerd on "+m.Name+" answers", func() (bool, error) {
		if st, statusErr = statusOf(ctx, d); statusErr == nil {
			return st.State != StatePending || st.NodeID != "", nil
		}
		warned := !asked.IsZero()
		if time.Since(asked) >= releaseInterval {
			j.releaseHeld(ctx, m)
			j.releaseForgotten(ctx, m)
			asked = time.Now()
		}
		if !warned {
			j.o.Progress(fmt.Sprintf("waiting for dockerd on %s. Start it now, but do not start any other manager (%v)", m.Name, statusErr))
		}
		_ = await.Sleep(ctx, retryInterval) // the next call reports that ctx is done
		return false, nil
	})
	if err != nil && statusErr != nil {
		err = fmt.Errorf("%w: %w", err, statusErr)
	}
	if err != nil {
		return st, j.explainMissingCA(err, st)
	}
	return st, j.noteFirstStatus(m.Name, st)
}

// replaceNode gives the node of a manager that has joined the place of its old node, if it had one.
func (j *joiner) replaceNode(ctx context.Context, name, oldID, newID string) error {
	if oldID == "" {
		return nil
	}
	if newID == oldID {
		return j.awaitRenewal(ctx, name, oldID)
	}
	old, err := j.view.oldPlace(ctx, oldID)
	if err != nil {
		return err
	}
	if old.Voter {
		return fmt.Errorf("%s has joined, but its old node is a %s: %w", name, old.describeRole(), ErrEvidenceChanged)
	}
	return j.view.members().replace(ctx, old, newID)
}

// removeUnreachablePeers removes the node objects of old voters that were unreachable. It keeps those
// that are voters again: a manager that was only partitioned rejoins by itself and needs its node
// object for that. So does a manager that keeps its node ID.
func (j *joiner) removeUnreachablePeers(ctx context.Context) error {
	for _, p := range j.plan().Evidence.Peers {
		if j.plan().keeps(p.NodeID) || (p.Alive && !slices.Contains(j.plan().NewIDs, p.NodeID)) {
			continue
		}
		if err := j.view.members().removeUnlessVoter(ctx, p.NodeID); err != nil {
			return err
		}
	}
	return nil
}

// noteFirstStatus completes the evidence about a host that did not answer for the plan. Once the host has joined,
// nothing shows whether it has its old disk.
func (j *joiner) noteFirstStatus(name string, st Status) error {
	managers := j.plan().Evidence.Managers
	i := slices.IndexFunc(managers, func(m Manager) bool { return m.Name == name && m.Error != "" && m.Status.State == "" })
	if i < 0 {
		return nil
	}
	managers[i].Status = st
	return j.journal.save()
}
