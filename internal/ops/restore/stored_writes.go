package restore

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// StoredWrite is a committed change to the swarm that another manager has stored.
type StoredWrite struct {
	NodeID  string    `json:"node_id"`
	Manager string    `json:"manager"`
	Written time.Time `json:"written"`
}

// StoredWrites compares the stores with the log that a plan keeps. Each write may be nil.
type StoredWrites struct {
	// Newest shows when the other managers last had a quorum.
	Newest *StoredWrite
	// Lacking is the newest that the result of the plan would lack.
	Lacking *StoredWrite
	// err is why some stores were not compared.
	err error
}

// searchWrites reads the stores in the background. The result may be called repeatedly, and waits for them.
func (t *Target) searchWrites(ctx context.Context, e *recovery.Evidence) func() StoredWrites {
	if e == nil || !mayLackWrites(e) {
		return func() StoredWrites { return StoredWrites{} }
	}
	type result struct {
		commits []replacement.Commit
		err     error
	}
	done := make(chan result, 1)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, storesTimeout)
		defer cancel()
		commits, err := standing.ReadCommits(ctx, t.host, e.Contents.ClusterID)
		done <- result{commits, err}
	}()
	return sync.OnceValue(func() StoredWrites {
		read := <-done
		writes := compareWrites(e, read.commits)
		writes.err = read.err
		return writes
	})
}

// mayLackWrites is false for a rewind, which lists what it discards, and for a swarm that has kept all its managers.
func mayLackWrites(e *recovery.Evidence) bool {
	if e.Serving == nil {
		return e.Rewind == nil
	}
	return e.Leads && len(removedManagers(e.Diagnose(reach.Store{}))) > 0
}

// removedManagers have the manager role without a vote, as after --force-new-cluster.
func removedManagers(d reach.Diagnosis) []reach.Node {
	return slices.DeleteFunc(slices.Clone(d.Others), func(n reach.Node) bool { return n.Role != reach.Promoted })
}

// compareWrites ignores other timelines. An earlier recovery has discarded their writes, or they belong to a copy of the swarm.
func compareWrites(e *recovery.Evidence, commits []replacement.Commit) (w StoredWrites) {
	timeline := snapshot.InitialTimeline
	if model, err := e.Workloads(); err == nil {
		timeline = cmp.Or(model.Lineage().Own().ID, timeline)
	}

	d := e.Diagnose(reach.Store{})
	for _, c := range commits {
		if c.Timeline != timeline || c.NodeID == "" || c.NodeID == d.Self.ID {
			continue
		}
		write := &StoredWrite{NodeID: c.NodeID, Manager: cmp.Or(d.Node(c.NodeID).Name, c.NodeID), Written: c.Written}
		w.Newest = newerWrite(w.Newest, write)
		if e.Lacks(c.NodeID, c.Term, c.Index) {
			w.Lacking = newerWrite(w.Lacking, write)
		}
	}
	return w
}

func newerWrite(known, other *StoredWrite) *StoredWrite {
	if known == nil || other.Written.After(known.Written) {
		return other
	}
	return known
}
