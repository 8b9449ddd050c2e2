package recover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// demotedHelper returns a function to call repeatedly while a demoted node is absent. With autolock, a node that
// still ran for the plan gets locked once it fails to reach a manager. The function needs the node's login.
// A node that was already locked for the plan leaves instead, and joins as a worker with its data.
func (j *joiner) demotedHelper(id string) func(context.Context) error {
	w, _ := find.First(j.plan().Evidence.RunningWorkers, func(w Manager) bool { return w.NodeID == id })
	login, hasLogin := find.First(j.o.Gather.Workers, func(d NamedDaemon) bool { return d.Name == w.Name })
	if !hasLogin || j.plan().JoinFault != "" { // with that fault, it must not join as a manager
		return func(context.Context) error { return nil }
	}

	var failed stopwatch
	var unlocked time.Time
	return func(ctx context.Context) error {
		st, err := statusOf(ctx, login.Daemon)
		if err != nil || st.Hostname != w.Status.Hostname {
			return nil //nolint:nilerr // it may be restarting
		}
		isStuck := failed.exceeds(st.State == StateError, errorTimeout)
		if st.State == StateLocked && time.Since(unlocked) >= unlockInterval {
			unlocked = time.Now()
			isStuck = !j.tryUnlock(ctx, w.Hostname, login.Daemon)
		}
		hasLeft := st.State == StateInactive && slices.Contains(j.journal.Certified, id) // in an interrupted run
		if !isStuck && !hasLeft {
			return nil
		}
		failed = stopwatch{}
		return j.rejoinDemoted(ctx, w, login.Daemon)
	}
}

func (j *joiner) tryUnlock(ctx context.Context, name string, d Daemon) bool {
	j.o.Progress("unlocking " + name)
	err := unlockDaemon(ctx, d, j.o.Gather.Key)
	if err != nil {
		j.o.Progress(fmt.Sprintf("unlock %s: %v", name, err))
	}
	return err == nil
}

// rejoinDemoted joins a demoted node as a manager under its node ID. An unlocked dockerd asks one of its old managers
// at random. If that one is lost, dockerd stays in an error until it restarts or leaves.
func (j *joiner) rejoinDemoted(ctx context.Context, w Manager, d Daemon) error {
	p := j.plan()
	cluster, err := j.signingCluster()
	if err != nil {
		return err
	}
	writer, canWrite := d.(CertificateWriter)
	if !canWrite || !signsItself(cluster) { // it would lose its node ID, so the operator decides
		return nil
	}
	token, err := j.managerToken(ctx)
	if err != nil {
		return err
	}
	if err := j.noteCertified(w.NodeID); err != nil {
		return err
	}
	j.o.Progress(w.Hostname + " leaves the swarm and joins again. It keeps its node ID and its volumes")
	if err := d.Leave(ctx); err != nil {
		return fmt.Errorf("make %s leave the swarm: %w", w.Hostname, err)
	}
	if err := j.certify(ctx, Identity{Name: w.Hostname, NodeID: w.NodeID, IsOldNode: true}, writer, token); err != nil {
		return fmt.Errorf("join %s: %w", w.Hostname, err)
	}
	join := Join{Remote: p.Address, Advertise: w.Status.withPort(p.Address), Token: token}
	if err := d.Join(ctx, join); err != nil {
		return explainJoin(fmt.Errorf("join %s: %w", w.Hostname, err), w.Hostname, join)
	}
	return nil
}

// markAwaited tells the host of a demoted node that it was not replaced, although its log is from before the recovery.
func (j *joiner) markAwaited(ctx context.Context, id string) error {
	_, nodes, err := j.view.listNodes(ctx)
	n, isListed := nodeByID(nodes, id)
	if err != nil || !isListed || n.Ready || !j.plan().Evidence.awaitsDemoted(id) {
		return err
	}
	labels := maps.Collect(maps.All(n.Labels))
	labels[successor.AwaitedLabel] = time.Now().UTC().Format(time.RFC3339Nano)
	return j.o.Gather.Survivor.DressNode(ctx, id, labels, n.Availability)
}

// verifySwarm also lets the nodes return that were demoted while they were down.
func (r *run) verifySwarm(ctx context.Context) error {
	if err := r.verifier.verify(ctx); err != nil {
		return err
	}
	for _, id := range r.joiner.plan().Evidence.DemotedDown {
		if err := r.joiner.markAwaited(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// unmarkAwaited is for a node whose host has returned, or whose ID another host is about to get.
func (j *joiner) unmarkAwaited(ctx context.Context, id string) error {
	manager, nodes, err := j.view.listNodes(ctx)
	n, _ := nodeByID(nodes, id)
	if err != nil || n.Labels[successor.AwaitedLabel] == "" {
		return err
	}
	labels := maps.Clone(n.Labels)
	delete(labels, successor.AwaitedLabel)
	return manager.DressNode(ctx, id, labels, n.Availability)
}
