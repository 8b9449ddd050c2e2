package recover

import (
	"context"
	"fmt"
	"os"
	"reflect"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func (r *runState) rewinding(p *snapshot.VerifiedDir, dir string) Rewinding {
	return Rewinding{Source: os.DirFS(dir), Proof: p, Key: r.o.Gather.Key, Index: r.plan().Evidence.Rewind.Index}
}

// prepareRewind writes the directory of the earlier point in time. The swarm has changed since
// the plan. Changes that it makes by itself do not matter. But if the rewind would now
// change other objects than the plan showed, prepareRewind refuses while that is still
// possible.
func (d *directory) prepareRewind(src, dst string, p *snapshot.VerifiedDir) error {
	planned := d.plan().Evidence
	if p.Contents.NodeID != planned.Contents.NodeID {
		return ErrEvidenceChanged
	}
	w := d.rewinding(p, src)
	then, err := w.State()
	if err != nil {
		return err
	}
	changes, err := w.Changes(then)
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(changes, planned.Rewind.Changes) {
		return ErrEvidenceChanged
	}
	repairs := d.plan().repairs()
	if cluster, _ := p.State.Cluster(); cluster != nil { // the data is not rewound, so it keeps today's backups
		repairs.Ancestors = workload.ParseLineage(cluster.Spec.Annotations.Labels).OrInitial()
	}
	if err := repairs.Apply(then); err != nil {
		return err
	}
	return w.dir(then).WriteStopped(dst)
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

// isUnreachable reports whether no manager of the swarm answers at that node's address.
func (d *directory) isUnreachable(ctx context.Context, nodeID string) bool {
	p, ok := find(d.plan().Evidence.Peers, func(p Peer) bool { return p.NodeID == nodeID })
	if !ok {
		return true
	}
	p.Alive = false
	p.setAnswer(d.o.Gather.Prober.Probe(ctx, []string{p.Addr})[0], d.plan().Evidence.Contents.ClusterID)
	return !p.Alive
}

// refuseAnswering checks, right before the directories are exchanged, that no manager still runs with
// the changes that the rewind discards.
func (d *directory) refuseAnswering(ctx context.Context) error {
	for _, p := range d.plan().Evidence.Peers {
		if !d.isUnreachable(ctx, p.NodeID) {
			return fmt.Errorf("%w: %s", ErrManagersRunning, p.Hostname)
		}
	}
	return nil
}
