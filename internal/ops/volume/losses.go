package volume

import (
	"context"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// listings returns the records that the index has found in each readable store.
func (s *Swarm) listings() (all []workload.RecordListing) {
	if s.Index == nil {
		return nil
	}
	stores, _ := s.Host.Stores() // the index has opened them
	for i, store := range stores {
		configured := s.Host.StoreConfigs()[i]
		starts, isListed := s.Index.Listed[store.URL()]
		l := workload.RecordListing{Store: store.URL(), Endpoint: configured.Endpoint, Timeline: s.Inventory.Model.Lineage().Own().ID, Starts: starts}
		if !configured.IsBucket() {
			l.Manager = s.Self.NodeID
		}
		if isListed {
			all = append(all, l)
		}
	}
	return all
}

// NoteLosses compares the stores with the swarm's counts, unless a run or a removal has changed those since the listing.
// It precedes each change of a store. A failure is left to the command's last note, which reports it.
func (s *Swarm) NoteLosses(ctx context.Context) {
	if s.listed = s.listings(); len(s.listed) == 0 {
		return
	}
	lost := map[string]int{}
	_, _ = s.Manager.EditPolicy(ctx, func(p *workload.Policy) error {
		for _, l := range s.listed {
			if p.Runs.Ended.Equal(s.Inventory.Model.Policy().Runs.Ended) {
				lost[l.Store] = p.Runs.CompareRecords(l, time.Now().UTC())
			}
		}
		return nil
	})
	for store, count := range lost {
		if count > 0 {
			s.Host.Noticef("warning: %s has lost %d of its backups of volumes and images. Run `swarmdr status`", store, count)
		}
	}
}

// CountRecords notes what the stores must have after this command. A new listing would accept a loss during the command.
// runs must not have the command's end yet. added has the backups that the command has made, by the URL of their store.
func (s *Swarm) CountRecords(runs *workload.Runs, added map[string][]*volumes.Backup) {
	isAlone := runs.Ended.Equal(s.Inventory.Model.Policy().Runs.Ended) && runs.Log.Count == s.Runs.Count
	for _, l := range s.listed {
		l.Starts = slices.Clone(l.Starts)
		for _, b := range added[l.Store] {
			l.Starts = append(l.Starts, b.ListedStart())
		}
		runs.CountRecords(l, false) // the records that go may be the evidence of a shared directory
		for _, b := range s.ToRemove {
			if i := slices.IndexFunc(l.Starts, b.ListedStart().Equal); i >= 0 && b.Store.URL() == l.Store {
				l.Starts = slices.Delete(l.Starts, i, i+1)
			}
		}
		runs.CountRecords(l, isAlone)
	}
}

// acceptLosses ends the findings about lost records.
func (s *Swarm) acceptLosses(ctx context.Context, progress func(string)) error {
	s.listed = s.listings()
	var losses []workload.RecordLoss
	_, err := s.Manager.EditPolicy(ctx, func(p *workload.Policy) error {
		if losses = p.Runs.Losses; len(losses) > 0 {
			s.CountRecords(&p.Runs, nil)
			p.Runs.Losses = nil
		}
		return nil
	})
	if err == nil && len(losses) > 0 {
		progress("The backups that have vanished from the stores are no longer reported.")
	}
	return err
}
