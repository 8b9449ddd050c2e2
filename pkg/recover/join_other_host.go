package recover

import (
	"context"

	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// followHosts moves labels and constraints to the hosts that they belonged to, if this host has
// taken the node ID of the snapshot's manager.
//
// The second rewrite produces the ID that the first one replaces, so the journal keeps a repeated
// step from doing the first one again.
func (j *joiner) followHosts(ctx context.Context) error {
	e := &j.plan().Evidence
	if e.Snapshot == nil || e.Snapshot.OtherHost == nil {
		return nil
	}
	if m, named := e.snapshotHost(); named && !j.journal.Relabeled {
		if err := j.relabel(ctx, m.Name, e.Contents.NodeID); err != nil {
			return err
		}
		j.journal.Relabeled = true
		if err := j.journal.save(); err != nil {
			return err
		}
	}
	if own := e.Snapshot.OtherHost.NodeID; own != "" {
		return j.view.members().handOver(ctx, Node{ID: own}, e.Contents.NodeID)
	}
	return nil
}

// snapshotHost returns the named manager that the snapshot was taken from.
func (e *Evidence) snapshotHost() (Manager, bool) {
	return find.First(e.Managers, func(m Manager) bool { return m.NodeID == "" && e.Snapshot.Manager.hasName(m.Name) })
}

func (j *joiner) relabel(ctx context.Context, name, oldID string) error {
	_, d, err := j.namedManager(name)
	if err != nil {
		return err
	}
	st, err := awaitNodeID(ctx, name, d)
	if err != nil {
		return err
	}
	old, err := j.view.oldPlace(ctx, oldID)
	if err != nil {
		return err
	}
	return j.view.members().handOver(ctx, old, st.NodeID)
}
