package recover

import (
	"context"
	"fmt"
	"reflect"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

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

// isUnreachable reports whether no manager of the swarm answers at that node's address.
func (d *directory) isUnreachable(ctx context.Context, nodeID string) bool {
	p, ok := find.First(d.plan().Evidence.Peers, func(p Peer) bool { return p.NodeID == nodeID })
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
