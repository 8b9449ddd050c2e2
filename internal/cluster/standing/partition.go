package standing

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// SearchPartition reads the stores in the background if this host is isolated. Its only result is nil unless they show, or
// have shown to the agent, that the other managers had a quorum since then.
func (r Record) SearchPartition(ctx context.Context, h *host.Host, timeout time.Duration) <-chan *replacement.Partition {
	found := make(chan *replacement.Partition, 1)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		found <- r.findPartition(ctx, h)
	}()
	return found
}

func (r Record) findPartition(ctx context.Context, h *host.Host) *replacement.Partition {
	if r.Isolation.Since.IsZero() {
		return nil
	}
	cluster := swarmdir.ClusterID(os.DirFS(r.Dir))
	if cluster == "" {
		return nil
	}
	all, err := ReadCommits(ctx, h, cluster)
	if err != nil {
		slog.Info("cannot search a store for writes of the other managers", "err", err)
	}
	if r.Partition != nil {
		all = append(all, r.Partition.Newest)
	}
	end, _ := raftlog.ReadEnd(os.DirFS(r.Dir), raftlog.End{}) // each commit is beyond an unreadable log
	own := replacement.Position{NodeID: r.NodeID, Timeline: cmp.Or(r.Timeline.ID, snapshot.InitialTimeline), Term: end.Term, Index: end.Index}
	return r.Isolation.FindPartition(own, all)
}

// ReadCommits returns the newest commits of each timeline in all stores. With an error, it returns those that it has read.
func ReadCommits(ctx context.Context, h *host.Host, cluster string) ([]replacement.Commit, error) {
	stores := h.StoreConfigs()
	commits := make([][]replacement.Commit, len(stores))
	errs := make([]error, len(stores))
	var wg sync.WaitGroup
	for i, store := range stores {
		wg.Go(func() { commits[i], errs[i] = readCommits(ctx, h, store, cluster) })
	}
	wg.Wait()
	return slices.Concat(commits...), errors.Join(errs...)
}

func readCommits(ctx context.Context, h *host.Host, c config.Store, cluster string) (all []replacement.Commit, err error) {
	trusted, err := h.TrustedSigners(ctx)
	if err != nil {
		return nil, err
	}
	store, err := h.OpenMounted(c)
	if err != nil {
		return nil, err
	}
	history, err := delta.ReadHistory(ctx, store, cluster, delta.HistoryOptions{Trusted: trusted})
	if err != nil {
		return nil, err
	}
	for _, t := range history.Timelines {
		commits, shippedErr := shippedCommits(ctx, store, t.Newest(), trusted)
		err = errors.Join(err, shippedErr)
		for _, m := range t.Snapshots {
			commits = append(commits, commitOf(m))
		}
		for _, commit := range commits {
			commit.Timeline = cmp.Or(t.Recovery, snapshot.InitialTimeline)
			all = append(all, commit)
		}
	}
	return all, err
}

// commitOf uses the time of the backup only if it has a write barrier. Other backups need no quorum.
func commitOf(m *snapshot.Manifest) (c replacement.Commit) {
	switch {
	case m.Mode == snapshot.Hot && !m.Unmarked:
		c.Position = replacement.Position{NodeID: m.Contents.NodeID, Term: m.Contents.Term, Index: m.Contents.Index}
		c.Written = m.Created
	case m.Committed != nil:
		c.Position = replacement.Position{NodeID: m.Contents.NodeID, Term: m.Committed.Term, Index: m.Committed.Index}
		c.Written = m.Committed.Written
	}
	return c
}

// shippedCommits reads several deltas, because often only a later one shows that an entry was committed.
func shippedCommits(ctx context.Context, store snapshot.Store, base *snapshot.Manifest, trusted []string) (all []replacement.Commit, err error) {
	const maxRead = 4
	var names []delta.Name
	for _, merged := range []bool{true, false} {
		for d, err := range delta.List(ctx, store, delta.LogOf(base), merged, base.Contents.Commit+1) {
			if err != nil {
				return nil, err
			}
			names = append(names, d.Name)
		}
	}
	slices.SortFunc(names, func(a, b delta.Name) int {
		return cmp.Or(cmp.Compare(b.Leadership, a.Leadership), cmp.Compare(b.Last, a.Last))
	})
	var committed replacement.Position
	for _, name := range names[:min(len(names), maxRead)] {
		d, loadErr := delta.Load(ctx, store, name, trusted)
		if loadErr != nil {
			err = errors.Join(err, loadErr)
			continue
		}
		if d.Committed.Index > committed.Index {
			committed = replacement.Position{NodeID: d.Node, Term: d.Committed.Term, Index: d.Committed.Index}
		}
		if name.Last <= committed.Index {
			return append(all, replacement.Commit{Position: committed, Written: name.Until}), err
		}
		if name.First <= committed.Index {
			all = append(all, replacement.Commit{Position: committed, Written: name.From})
		}
	}
	return all, err
}
