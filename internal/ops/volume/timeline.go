package volume

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/delta"
)

// readHistory returns the timelines of the snapshots in all stores. If a store fails, it still returns the
// timelines in the other stores.
func readHistory(ctx context.Context, h *host.Host, cluster string, period time.Duration) (_ *delta.History, failed error) {
	stores, err := h.Stores()
	if err != nil {
		return &delta.History{}, err
	}
	trusted, err := h.TrustedSigners(ctx)
	if err != nil {
		return &delta.History{}, err
	}
	var all []*delta.History
	for _, store := range stores {
		history, err := delta.ReadHistory(ctx, store, cluster, delta.HistoryOptions{Trusted: trusted, Now: time.Now(), Period: period})
		if err != nil {
			failed = fmt.Errorf("read the timelines in %s: %w", store.URL(), err)
			continue
		}
		all = append(all, history)
	}
	return delta.Union(all), failed
}

// readOwnIndex lists the backups of this swarm again.
func (s *swarm) readOwnIndex(ctx context.Context) (*volumes.Index, error) {
	index, err := readIndex(ctx, s.host, s.self.ClusterID, s.cache)
	if err == nil {
		s.limitToOwn(index)
	}
	return index, err
}

// limitToOwn makes an index follow this swarm.
func (s *swarm) limitToOwn(index *volumes.Index) {
	index.FollowSwarm(s.inventory.Model.Lineage(), s.runs, s.refreshed)
}

// noteMachines notices a node that has moved to another machine.
func (r *backupRun) noteMachines(surveys map[string]*survey) {
	found := map[string]string{}
	for id, v := range surveys {
		found[id] = v.Machine
	}
	r.machines = r.machines.With(r.inventory.Model.Lineage().Own().ID, r.nodes, found, time.Now())
}

// logRun adds a run to the swarm's log. If that fails, its backups belong to every copy of the swarm.
func (r *backupRun) logRun(ctx context.Context) {
	var log workload.RunLog
	_, err := r.manager.EditPolicy(ctx, func(p *workload.Policy) error {
		log = p.Runs.Log.With(r.inventory.Model.Lineage().Own().ID, r.id, time.Now())
		p.Runs.Log = log
		p.Runs.Machines = r.machines
		return nil
	})
	if err == nil { // noteRun reports a policy that cannot be changed
		r.runs = log
		r.runLog = log
	}
}

// followChosen makes an index follow the timeline id. The default is the swarm that this host manages, if that has the
// cluster ID of the index, and otherwise the timeline that was live at a time. service may be empty.
func followChosen(ctx context.Context, h *host.Host, index *volumes.Index, service, id string, at time.Time) error {
	if id == "" {
		if s := managedSwarm(ctx, h, index.Cluster()); s != nil {
			s.limitToOwn(index)
			return nil
		}
	}
	if id != "" { // the service may have no backup of its own there
		service = ""
	}
	all, err := index.Everything(ctx, service)
	if err != nil {
		return err
	}
	history, err := readHistory(ctx, h, index.Cluster(), delta.RivalPeriod)
	if err != nil {
		h.Noticef("warning: %v", err)
	}
	if id == "" && !volumes.HasForks(all) && len(history.Timelines) < 2 {
		return nil
	}
	lineage, notes, err := volumes.ChooseTimeline(all, history, id, at)
	if err == nil {
		index.Follow(lineage)
		index.Notes = append(index.Notes, notes...)
	}
	return err
}

// pointInTime returns the time by which the backup to restore must have finished, or zero for the newest. After a reset
// to a VM snapshot, a swarm backs up its stale data into the same timeline. So the swarm's own timeline, named without
// a time, ends with the last backup that the swarm has forgotten.
func (s *swarm) pointInTime(ctx context.Context, index *volumes.Index, service string, o RestoreOptions) (time.Time, error) {
	if !o.At.IsZero() || index.Cluster() != s.self.ClusterID || o.Timeline != s.inventory.Model.Lineage().Own().ID {
		return o.At, nil
	}
	var own volumes.Index
	s.limitToOwn(&own)
	all, err := index.All(ctx, service)
	for _, b := range all {
		if !own.Includes(b) && b.Finished.After(o.At) {
			o.At = b.Finished
		}
	}
	if !o.At.IsZero() {
		s.host.Noticef("Using the last backup in timeline %s that this swarm has not made or has forgotten. For the swarm's own backups, omit --timeline.", o.Timeline)
	}
	return o.At, err
}

// managedSwarm returns nil unless this host is a manager of a running swarm with this ID.
func managedSwarm(ctx context.Context, h *host.Host, cluster string) *swarm {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	s, err := connect(ctx, h)
	if err != nil || s.self.ClusterID != cluster || s.refresh(ctx) != nil {
		return nil
	}
	return s
}

// readClaims returns the backups of all timelines, and the claims of other swarms on them. Each removal needs both, so it
// fails if anything cannot be read. gone lists the timelines whose other swarms are known to have ended.
func (s *swarm) readClaims(ctx context.Context, index *volumes.Index, gone []string) ([]*volumes.Backup, *volumes.Claims, error) {
	all, err := index.Everything(ctx, "")
	if err = cmp.Or(index.CheckComplete(), err); err != nil {
		return nil, nil, err
	}
	all = append(all, index.UntrustedCopies()...)
	var period time.Duration
	isInherited := func(b *volumes.Backup) bool { return index.Includes(b) && index.IsInherited(b) }
	if slices.ContainsFunc(all, isInherited) { // a copy's snapshots hide the same manager's other snapshots
		period = delta.RivalPeriod
	}
	history, err := readHistory(ctx, s.host, s.self.ClusterID, period)
	if err != nil {
		return nil, nil, fmt.Errorf("no backup of a volume is removed: %w", err)
	}
	claims, err := index.Claims(all, history, s.machines, gone, s.now())
	return all, claims, err
}

// withoutClaimed returns the backups that no other swarm may need. It calls report for each timeline that keeps some.
func withoutClaimed(toRemove []*volumes.Backup, claims *volumes.Claims, report func(count, timeline string)) (free []*volumes.Backup) {
	claimed := map[string][]*volumes.Backup{}
	for _, b := range toRemove {
		if id := claims.Of(b); id != "" {
			claimed[id] = append(claimed[id], b)
		} else {
			free = append(free, b)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(claimed)) {
		report(words.Count(countBackups(claimed[id]), "backup", "backups"), id)
	}
	return free
}
