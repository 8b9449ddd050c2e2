package volume

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// RemoveOptions select the backups to remove. Without Services and Damaged, only unused ones are selected.
type RemoveOptions struct {
	Services []string
	// Node is a host name or a node ID.
	Node string
	// Damaged selects the damaged backups that a good one has replaced. Without Services and Node, it also accepts
	// the loss of records.
	Damaged bool
	// Unreadable selects the records that are damaged, untrusted or from a newer version, and nothing else.
	Unreadable bool
	// Gone are timelines whose swarms have ended. They keep no backup of this swarm, and their other backups are unused.
	Gone []string
	// Token confirms the selection.
	Token string
	// Progress is required, and is called concurrently.
	Progress func(string)
}

// Remove removes backups and their data, and returns what it has selected, even with an error. It returns
// an UnconfirmedError unless it has the token. An interrupted removal can be repeated.
func Remove(ctx context.Context, h *host.Host, o RemoveOptions) ([]Series, error) {
	s, err := Open(ctx, h)
	if err != nil {
		return nil, err
	}
	return s.RemoveSelected(ctx, o)
}

// RemoveSelected is Remove for a swarm that is open.
func (s *Swarm) RemoveSelected(ctx context.Context, o RemoveOptions) ([]Series, error) {
	defer s.ReportWarnings()
	if err := s.ReadBackups(ctx, time.Time{}); err != nil {
		return nil, err
	}
	if o.Unreadable {
		return s.removeUnreadable(ctx, o.Token)
	}
	all, claims, err := s.ReadClaims(ctx, s.Index, o.Gone)
	if err != nil {
		return nil, err
	}
	toRemove, err := backupsOf(ctx, s.Index, o.Services)
	if err != nil {
		return nil, err
	}
	for _, b := range s.Index.UntrustedCopies() {
		if len(o.Services) == 0 || slices.Contains(o.Services, b.Service) {
			toRemove = append(toRemove, b)
		}
	}
	own := slices.DeleteFunc(slices.Clone(all), func(b *volumes.Backup) bool { return !s.Index.Includes(b) })
	isOnNode := func(b *volumes.Backup) bool { return o.Node == "" || b.Hostname == o.Node || b.NodeID == o.Node }
	if o.Node != "" && !slices.ContainsFunc(toRemove, isOnNode) {
		return nil, fmt.Errorf("%w from %s", ErrNoBackup, o.Node)
	}
	toRemove = slices.DeleteFunc(toRemove, func(b *volumes.Backup) bool {
		switch {
		case !isOnNode(b):
			return true
		case !s.Index.Includes(b):
			return o.Damaged || !slices.Contains(o.Gone, s.Index.TimelineOf(b))
		case o.Damaged:
			return !b.Damaged || !isReplaced(b, own)
		}
		return len(o.Services) == 0 && s.Inventory.Needs(b)
	})
	toRemove = o.withoutLastGood(toRemove, s.Inventory.LastGoodCopies(own))
	toRemove = WithoutClaimed(toRemove, claims, func(count, timeline string) {
		o.Progress(fmt.Sprintf("Keeping %s, because timeline %s may belong to a swarm that still runs. Only if that swarm is gone, add --timeline %[2]s.", count, timeline))
	})
	acceptsLosses := o.Damaged && len(o.Services) == 0 && o.Node == ""
	if len(toRemove) == 0 && acceptsLosses {
		return nil, s.acceptLosses(ctx, o.Progress)
	}
	if len(toRemove) == 0 {
		return nil, nil
	}
	var names []string
	for _, b := range toRemove {
		if locked, err := volumes.IsLocked(ctx, b); err != nil {
			return nil, err
		} else if locked {
			return nil, fmt.Errorf("backup %s in %s: %w", b.Name(), b.Store.URL(), snapshot.ErrLocked)
		}
		names = append(names, b.Name(), b.Store.URL())
	}
	protected, err := s.ReadProtected(ctx, all)
	if err != nil {
		return nil, err
	}
	names = append(names, o.warnOfProtected(toRemove, protected)...) // a new protection needs a new token
	if err := Confirm(o.Token, s.Self.ClusterID+" remove", names); err != nil {
		return s.summarize(toRemove), err
	}
	if err := s.beginRemoval(ctx, toRemove); err != nil {
		return s.summarize(toRemove), err
	}
	_, err = s.Remove(ctx, Removal{All: all, ToRemove: toRemove, Progress: o.Progress})
	if err == nil && acceptsLosses {
		err = s.acceptLosses(ctx, o.Progress)
	}
	s.noteRemoval(ctx)
	return s.summarize(toRemove), err
}

// withoutLastGood spares the last good copies of shared data, unless all services that want them are named.
func (o RemoveOptions) withoutLastGood(selected []*volumes.Backup, lastGood map[*volumes.Backup][]string) (free []*volumes.Backup) {
	for _, b := range selected {
		user, isWanted := find.First(lastGood[b], func(name string) bool { return !slices.Contains(o.Services, name) })
		if isWanted && !o.Damaged {
			o.Progress(fmt.Sprintf("Keeping backup %s, because it has the last good copy of shared data of service %s.", b.Name(), user))
		} else {
			free = append(free, b)
		}
	}
	return free
}

// warnOfProtected returns the snapshots that lose data.
func (o RemoveOptions) warnOfProtected(selected []*volumes.Backup, protected map[*volumes.Backup]snapshot.Name) (snapshots []string) {
	subjects := map[string][]string{}
	for _, b := range selected {
		if name := string(protected[b]); name != "" && !slices.Contains(subjects[name], b.Subject().Describe()) {
			subjects[name] = append(subjects[name], b.Subject().Describe())
		}
	}
	snapshots = slices.Sorted(maps.Keys(subjects))
	for _, name := range snapshots {
		o.Progress(fmt.Sprintf("warning: the protected snapshot %s needs these backups of %s, and cannot restore that data without them.", name, words.List(subjects[name])))
	}
	return snapshots
}

// beginRemoval lowers the counts of records first, so that a killed removal does not look like a loss.
func (s *Swarm) beginRemoval(ctx context.Context, toRemove []*volumes.Backup) error {
	s.NoteLosses(ctx)
	s.ToRemove = toRemove
	_, err := s.Manager.EditPolicy(ctx, func(p *workload.Policy) error {
		s.CountRecords(&p.Runs, nil)
		return nil
	})
	return err
}

// noteRemoval makes all managers discard their saved listings, even after an interruption.
func (s *Swarm) noteRemoval(ctx context.Context) {
	const timeout = 10 * time.Second
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	_, err := s.Manager.EditPolicy(ctx, func(p *workload.Policy) error {
		s.CountRecords(&p.Runs, nil)
		p.Runs.Ended = time.Now().UTC()
		return nil
	})
	if err != nil {
		s.Host.Noticef("warning: the removal is not recorded in the swarm, so the agents may report these backups until the next run: %v", err)
	}
}

func (s *Swarm) removeUnreadable(ctx context.Context, token string) (selected []Series, err error) {
	if _, err := s.Index.Everything(ctx, ""); err != nil {
		return nil, err
	}
	if err := s.Host.CheckSigners(ctx); err != nil {
		return nil, err
	}
	records := s.Index.Unreadable()
	var names []string
	var toRemove []*volumes.Backup
	for _, u := range records {
		toRemove = append(toRemove, &volumes.Backup{Store: u.Store, Started: u.Started})
		names = append(names, u.Object, u.Store.URL())
		reason := fmt.Sprintf("in %s, %v", u.Store.URL(), u.Cause)
		selected = append(selected, Series{Service: u.Service, NodeID: u.NodeID, Hostname: u.NodeID, Backups: 1, Newest: u.Started, Reason: reason})
	}
	if len(records) == 0 {
		return nil, nil
	}
	if err := Confirm(token, s.Self.ClusterID+" remove unreadable", names); err != nil {
		return selected, err
	}
	if err := s.beginRemoval(ctx, toRemove); err != nil {
		return selected, err
	}
	for _, u := range records {
		err = errors.Join(err, u.Delete(ctx))
	}
	s.noteRemoval(ctx)
	return selected, err
}

func isReplaced(damaged *volumes.Backup, all []*volumes.Backup) bool {
	return slices.ContainsFunc(all, func(b *volumes.Backup) bool {
		return b.Service == damaged.Service && b.NodeID == damaged.NodeID && !b.Damaged && len(b.Suspect) == 0 && !b.Started.Before(damaged.Started)
	})
}

// Removal describes the backups to remove. toRemove is a subset of all, which has the backups of all timelines as
// ReadClaims returns them.
type Removal struct {
	All, ToRemove []*volumes.Backup
	Progress      func(string)
	// IsRoutine means that a busy node and a repository that cannot be deleted are no errors.
	IsRoutine bool
}

// Remove lets the hosts work concurrently, and returns the backups whose records it has removed.
func (s *Swarm) Remove(ctx context.Context, r Removal) (removed []*volumes.Backup, failed error) {
	byHost := map[string][]*volumes.Backup{}
	isDoomed := map[*volumes.Backup]bool{}
	for _, b := range r.ToRemove {
		prefix := path.Dir(b.Repository) + "/"
		byHost[prefix], isDoomed[b] = append(byHost[prefix], b), true
	}
	kept := slices.DeleteFunc(slices.Clone(r.All), func(b *volumes.Backup) bool { return isDoomed[b] })
	var mutex sync.Mutex
	var g errgroup.Group
	g.SetLimit(MaxNodes)
	for prefix, toRemove := range byHost {
		g.Go(func() error {
			err := s.removeData(ctx, r, prefix, toRemove, kept)
			done := 0
			// The records go last, so that the next run completes an interrupted removal.
			for err == nil && done < len(toRemove) {
				if err = volumes.Delete(ctx, toRemove[done]); err == nil {
					done++
				}
			}
			mutex.Lock()
			defer mutex.Unlock()
			removed = append(removed, toRemove[:done]...)
			if r.IsRoutine && errors.Is(err, node.ErrBusy) {
				r.Progress(fmt.Sprintf("%s: a later run removes the expired backups, because %v", toRemove[0].Hostname, err))
			} else if err != nil {
				failed = errors.Join(failed, fmt.Errorf("remove backups of %s: %w", toRemove[0].Hostname, err))
			}
			return nil
		})
	}
	_ = g.Wait() // failed has the errors
	return removed, failed
}

// removeData has the host prune its current repositories, which only it can open. Another repository is
// deleted as a whole with its last backup.
func (s *Swarm) removeData(ctx context.Context, r Removal, prefix string, toRemove, kept []*volumes.Backup) error {
	step := func(text string) { r.Progress(toRemove[0].Hostname + ": " + text) }
	isOwner := func(n workload.Node) bool { return volumes.HostPrefix(s.Self.ClusterID, n.Name()) == prefix }
	n, isReady := find.First(s.Nodes, func(n workload.Node) bool { return isOwner(n) && n.Ready })
	if owner, isListed := find.First(s.Nodes, isOwner); isListed && !isReady {
		return fmt.Errorf("%w. If it is lost, first run `docker node rm %s`", ErrNodeDown, owner.ID)
	}
	if ids := unsharedSnapshots(toRemove, kept); isReady && len(ids) > 0 {
		if _, err := s.Call(ctx, n, node.Request{Op: node.Forget, Cluster: s.Self.ClusterID, Hostname: n.Name(), Snapshots: ids, Automatic: r.IsRoutine}, step); err != nil {
			return err
		}
	}
	for i, b := range toRemove {
		isSame := func(other *volumes.Backup) bool {
			return other.Repository == b.Repository && other.Store.URL() == b.Store.URL()
		}
		switch {
		case slices.ContainsFunc(toRemove[:i], isSame):
		case slices.ContainsFunc(kept, isSame):
			if !isReady {
				step("the data stays in " + b.Repository + " until the last backup in it is removed")
			}
		case isReady && !b.Damaged && errors.Is(CheckStored(ctx, b), volumes.ErrNotStored): // the node has pruned it
		default:
			step("removing the repository " + b.Repository + " from " + b.Store.URL())
			if err := volumes.DeleteRepository(ctx, b); err != nil && r.IsRoutine { // a manager need not have that permission
				step(fmt.Sprintf("warning: remove %s by hand, because this has failed: %v", b.Repository, err))
			} else if err != nil {
				return err
			}
		}
	}
	return nil
}

// unsharedSnapshots returns the restic snapshots that only the backups to remove refer to.
func unsharedSnapshots(toRemove, kept []*volumes.Backup) (ids []string) {
	isNeeded := map[string]bool{}
	for _, b := range kept {
		for _, id := range b.SnapshotIDs() {
			isNeeded[id] = true
		}
	}
	for _, b := range toRemove {
		ids = append(ids, slices.DeleteFunc(b.SnapshotIDs(), func(id string) bool { return isNeeded[id] })...)
	}
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}
