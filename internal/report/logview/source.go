package logview

import (
	"context"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// ShowSource shows the entries of a source. If the source is the latest snapshot and the
// filter has a range, it reads as many snapshots and deltas as that range needs.
func ShowSource(ctx context.Context, s *terminal.Streams, h *host.Host, source host.Source, f *Filter, form Form) (err error) {
	from := delta.PointInTime{Index: f.From, Time: f.Since}
	to := delta.PointInTime{Index: f.To, Time: f.Until}
	if source.Name != snapshot.Latest || (from.IsZero() && to.IsZero()) {
		return h.WithLog(ctx, source, func(log *host.Log) error { return Show(ctx, s, log.Log, f, form) })
	}
	if from.IsZero() {
		from = to
	}
	if source.Key, err = h.UnlockKey(ctx); err != nil {
		return err
	}
	reader, cluster, err := h.HistoryReader(ctx, source.SnapshotRef)
	if err != nil {
		return err
	}
	return reader.Walk(ctx, pitr.History{
		Cluster: cluster, Timeline: source.Latest.Timeline, From: from, To: to,
		Warn: func(text string) { fmt.Fprintln(s.Err, sanitize.Text(text)) },
		Read: func(log *raftlog.Log, timeline string, from, to uint64) error {
			rest := *f
			rest.From = max(f.From, from)
			rest.To = to
			form.timeline = timeline
			return Show(ctx, s, log, &rest, form)
		},
	})
}

// FollowSource is Follow for a swarm directory. After a rotation of the unlock key, it reads
// the key again, and the configuration that may name it.
func FollowSource(ctx context.Context, s *terminal.Streams, h *host.Host, source host.Source, f *Filter, form Form) error {
	readKey := func(ctx context.Context) (unlock.Key, error) {
		reloaded, err := host.Open(h.Options())
		if err != nil {
			return unlock.Key{}, err
		}
		return reloaded.UnlockKey(ctx)
	}
	return h.WithLog(ctx, source, func(log *host.Log) error {
		return Follow(ctx, s, Following{Source: log.Source, Log: log.Log, ReadKey: readKey}, f, form)
	})
}
