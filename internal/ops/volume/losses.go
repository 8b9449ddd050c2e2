package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// listings returns the records that the index has found in each readable store.
func (s *swarm) listings() (all []workload.RecordListing) {
	if s.index == nil {
		return nil
	}
	stores, _ := s.host.Stores() // the index has opened them
	for i, store := range stores {
		configured := s.host.StoreConfigs()[i]
		starts, isListed := s.index.Listed[store.URL()]
		l := workload.RecordListing{Store: store.URL(), Endpoint: configured.Endpoint, Timeline: s.inventory.Model.Lineage().Own().ID, Starts: starts}
		if !configured.IsBucket() {
			l.Manager = s.self.NodeID
		}
		if isListed {
			all = append(all, l)
		}
	}
	return all
}

// noteLosses compares the stores with the swarm's counts, unless a run or a removal has changed those since the listing.
// It precedes each change of a store. A failure is left to the command's last note, which reports it.
func (s *swarm) noteLosses(ctx context.Context) {
	if s.listed = s.listings(); len(s.listed) == 0 {
		return
	}
	lost := map[string]int{}
	_, _ = s.manager.EditPolicy(ctx, func(p *workload.Policy) error {
		for _, l := range s.listed {
			if p.Runs.Ended.Equal(s.inventory.Model.Policy().Runs.Ended) {
				lost[l.Store] = p.Runs.CompareRecords(l, time.Now().UTC())
			}
		}
		return nil
	})
	for store, count := range lost {
		if count > 0 {
			s.host.Noticef("warning: %s has lost %d of its backups of volumes and images. Run `swarmdr status`", store, count)
		}
	}
}

// countRecords notes what the stores must have after this command. A new listing would accept a loss during the command.
// runs must not have the command's end yet. added has the backups that the command has made, by the URL of their store.
func (s *swarm) countRecords(runs *workload.Runs, added map[string][]*volumes.Backup) {
	isAlone := runs.Ended.Equal(s.inventory.Model.Policy().Runs.Ended) && runs.Log.Count == s.runs.Count
	for _, l := range s.listed {
		l.Starts = slices.Clone(l.Starts)
		for _, b := range added[l.Store] {
			l.Starts = append(l.Starts, b.ListedStart())
		}
		runs.CountRecords(l, false) // the records that go may be the evidence of a shared directory
		for _, b := range s.toRemove {
			if i := slices.IndexFunc(l.Starts, b.ListedStart().Equal); i >= 0 && b.Store.URL() == l.Store {
				l.Starts = slices.Delete(l.Starts, i, i+1)
			}
		}
		runs.CountRecords(l, isAlone)
	}
}

// acceptLosses ends the findings about lost records.
func (s *swarm) acceptLosses(ctx context.Context, progress func(string)) error {
	s.listed = s.listings()
	var losses []workload.RecordLoss
	_, err := s.manager.EditPolicy(ctx, func(p *workload.Policy) error {
		if losses = p.Runs.Losses; len(losses) > 0 {
			s.countRecords(&p.Runs, nil)
			p.Runs.Losses = nil
		}
		return nil
	})
	if err == nil && len(losses) > 0 {
		progress("The backups that have vanished from the stores are no longer reported.")
	}
	return err
}

// repair has the nodes with damaged backups repair their repositories.
func (r *backupRun) repair(ctx context.Context) (failed error) {
	for _, n := range r.nodes {
		if !slices.ContainsFunc(r.newest, func(b *volumes.Backup) bool { return b.NodeID == n.ID && (b.Damaged || b.EarlierDamaged) }) {
			continue
		}
		request := node.Request{Op: node.Repair, Cluster: r.self.ClusterID, Hostname: n.Name()}
		result, err := r.call(ctx, n, request, func(text string) { r.Progress(n.Name() + ": " + text) })
		for _, text := range result.Damage {
			err = errors.Join(err, damageError(text))
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("repair the backups of %s: %w", n.Name(), err))
		}
	}
	return failed
}
