package volume

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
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

// ReadOwnIndex lists the backups of this swarm again.
func (s *Swarm) ReadOwnIndex(ctx context.Context) (*volumes.Index, error) {
	index, err := ReadIndexWith(ctx, s.Host, s.Self.ClusterID, s.Cache)
	if err == nil {
		s.LimitToOwn(index)
	}
	return index, err
}

// LimitToOwn makes an index follow this swarm.
func (s *Swarm) LimitToOwn(index *volumes.Index) {
	index.FollowSwarm(s.Inventory.Model.Lineage(), s.Runs, s.Refreshed)
}

// FollowChosen makes an index follow the timeline id. The default is the swarm that this host manages, if that has the
// cluster ID of the index, and otherwise the timeline that was live at a time. service may be empty.
func FollowChosen(ctx context.Context, h *host.Host, index *volumes.Index, service, id string, at time.Time) error {
	if id == "" {
		if s := ManagedSwarm(ctx, h, index.Cluster()); s != nil {
			s.LimitToOwn(index)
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

// ManagedSwarm returns nil unless this host is a manager of a running swarm with this ID.
func ManagedSwarm(ctx context.Context, h *host.Host, cluster string) *Swarm {
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()
	s, err := Connect(ctx, h)
	if err != nil || s.Self.ClusterID != cluster || s.Refresh(ctx) != nil {
		return nil
	}
	return s
}

// ReadClaims returns the backups of all timelines, and the claims of other swarms on them. Each removal needs both, so it
// fails if anything cannot be read. gone lists the timelines whose other swarms are known to have ended.
func (s *Swarm) ReadClaims(ctx context.Context, index *volumes.Index, gone []string) ([]*volumes.Backup, *volumes.Claims, error) {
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
	history, err := readHistory(ctx, s.Host, s.Self.ClusterID, period)
	if err != nil {
		return nil, nil, fmt.Errorf("no backup of a volume is removed: %w", err)
	}
	claims, err := index.Claims(all, history, s.Machines, gone, s.Now())
	return all, claims, err
}

// WithoutClaimed returns the backups that no other swarm may need. It calls report for each timeline that keeps some.
func WithoutClaimed(toRemove []*volumes.Backup, claims *volumes.Claims, report func(count, timeline string)) (free []*volumes.Backup) {
	claimed := map[string][]*volumes.Backup{}
	for _, b := range toRemove {
		if id := claims.Of(b); id != "" {
			claimed[id] = append(claimed[id], b)
		} else {
			free = append(free, b)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(claimed)) {
		report(words.Count(CountBackups(claimed[id]), "backup", "backups"), id)
	}
	return free
}
