package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// A dockerd that finds a valid certificate in its swarm directory joins under that certificate's node
// ID (swarmkit node/node.go, loadSecurityConfig). So a manager keeps its ID if its node object stays,
// and it gets a new certificate for that ID between leaving and joining.

// errIDLost is the cause when a manager gets a new ID although the plan kept the old one.
var errIDLost = errors.New("cannot keep its node ID")

// prepareIdentity decides the node ID under which a dockerd that is in no swarm will join. token is
// the swarm's join token.
func (j *joiner) prepareIdentity(ctx context.Context, id Identity, d Daemon, token string) error {
	mayHaveCertificate := slices.Contains(j.journal.Certified, id.NodeID)
	w, capable := d.(CertificateWriter)
	if j.keepsID(id.NodeID) {
		err := fmt.Errorf("%w: the Docker client cannot write certificates", errIDLost)
		if capable {
			err = j.certify(ctx, id, w, token)
		}
		if !errors.Is(err, errIDLost) || ctx.Err() != nil {
			return err
		}
		j.o.Progress(fmt.Sprintf("%s joins as a new node, because it %v", id.Name, err))
		j.journal.LostIDs = append(j.journal.LostIDs, id.NodeID)
		if err := j.journal.save(); err != nil {
			return err
		}
	}
	if !capable || (!mayHaveCertificate && !slices.Contains(j.plan().NewIDs, id.NodeID)) {
		return nil
	}
	// An interrupted run may have left a certificate, which dockerd would use.
	if err := w.WriteCertificates(ctx, nil); err != nil {
		j.o.Progress(fmt.Sprintf("could not check %s for a certificate from an interrupted run: %v", id.Name, err))
	}
	return nil
}

// certify gives a dockerd a certificate for its old node ID. An error without errIDLost may be
// temporary.
func (j *joiner) certify(ctx context.Context, id Identity, w CertificateWriter, token string) error {
	cluster, err := j.signingCluster()
	if err != nil {
		return fmt.Errorf("%w: read the CA key: %w", errIDLost, err)
	}
	if caDigest(cluster.RootCA.JoinTokens.Manager) != caDigest(token) {
		return fmt.Errorf("%w: the swarm's CA is no longer the one in this host's log", errIDLost)
	}
	if err := j.vacate(ctx, id); err != nil {
		return err
	}
	if err := j.unmarkAwaited(ctx, id.NodeID); err != nil {
		return err
	}
	files, err := nodedir.Bootstrap(cluster, id.NodeID, time.Now())
	if err != nil {
		return fmt.Errorf("%w: %w", errIDLost, err)
	}
	if err := j.noteCertified(id.NodeID); err != nil {
		return err
	}
	err = w.WriteCertificates(ctx, files)
	if d, ok := w.(Daemon); ok && err != nil {
		if st, statusErr := statusOf(ctx, d); statusErr == nil && st.State == StateInactive { // not a crash
			return fmt.Errorf("%w: %w", errIDLost, err)
		}
	}
	return err
}

func (j *joiner) noteCertified(id string) error {
	if slices.Contains(j.journal.Certified, id) {
		return nil
	}
	j.journal.Certified = append(j.journal.Certified, id)
	return j.journal.save()
}

// caDigest returns the part of a join token, SWMTKN-1-DIGEST-SECRET, that identifies the root CA.
func caDigest(token string) string { return token[:max(0, strings.LastIndex(token, "-"))] }

// signingCluster returns the cluster object with the CA key.
func (j *joiner) signingCluster() (*api.Cluster, error) {
	if !j.plan().serves() {
		was, err := j.initialSwarm()
		if err != nil {
			return nil, err
		}
		return was.cluster, nil
	}
	dir := j.plan().Evidence.Dir
	if j.isAside() {
		dir = j.asideDir()
	}
	return clusterIn(dir, j.o.Gather.Key)
}

func clusterIn(dir string, key unlock.Key) (*api.Cluster, error) {
	verified, _, err := verifySurvivor(dir, key)
	if err != nil {
		return nil, err
	}
	return verified.State.Cluster()
}

// vacate waits until no host uses a node ID, and makes its node a manager without a vote.
//
// The ID has a vote if a join failed halfway, or if dockerd rejoined by itself just before it left. A
// dockerd without a log must not inherit that vote: the leader would consider it up to date. If the
// quorum depends on the vote, the swarm loses its leader, and restoreLeader takes over.
func (j *joiner) vacate(ctx context.Context, id Identity) error {
	var used stopwatch
	return j.view.pollSwarm(ctx, "node "+id.NodeID+" is free for "+id.Name, func(manager Survivor, s *Serving) (bool, error) {
		n, listed := s.node(id.NodeID)
		// The swarm lists a node as ready for 15 s after it has left.
		inUse := (n.Ready && !id.IsOldNode) || j.view.answersAs(ctx, id.NodeID, id.Addr, n.Addr).NodeID != ""
		switch {
		case !listed:
			return false, fmt.Errorf("%w: node %s was removed from the swarm", errIDLost, id.NodeID)
		case used.exceeds(inUse, goneTimeout):
			return false, fmt.Errorf("%w: another host is running as node %s", errIDLost, id.NodeID)
		case inUse, n.Voter && (!n.Manager || s.refuseStop(n) != nil):
			return false, nil //nolint:nilerr // the quorum may soon do without this vote
		case n.Voter:
			return false, manager.Demote(ctx, n.ID)
		case !n.Manager:
			return false, manager.Promote(ctx, n.ID)
		}
		return true, nil
	})
}

// renewalTimeout allows for an election while dockerd renews its certificate.
const renewalTimeout = time.Minute

// awaitRenewal waits until a manager has replaced the certificate of this run. dockerd writes its own
// key with it, locked if autolock is on.
func (j *joiner) awaitRenewal(ctx context.Context, name, nodeID string) error {
	if !j.isCertified(nodeID) {
		return nil
	}
	_, nodes, err := j.view.listNodes(ctx)
	if err != nil {
		return err
	}
	n, _ := nodeByID(nodes, nodeID)
	err = poll(ctx, renewalTimeout, name+" has renewed its certificate", func() (bool, error) {
		a := j.view.answersAs(ctx, nodeID, n.Addr)
		return a.NodeID != "" && !nodedir.IsBootstrap(a.NotBefore, a.NotAfter, time.Now()), nil
	})
	if errors.Is(err, ErrTimeout) {
		j.o.Progress(name + " has not yet renewed its temporary certificate, which expires in 24 hours. Check it with `swarmdr status`")
	}
	return ignoreTimeout(err)
}
