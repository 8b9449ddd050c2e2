package backup

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// historyTimeout limits the wait for all stores. A backup into the spool must work without them.
const historyTimeout = 15 * time.Second

// lastManifestFile keeps the timeline of this manager known while its stores are unavailable or empty.
func (r *run) lastManifestFile() string { return filepath.Join(r.ScratchDir, "last-manifest.json") }

// readHistory reads the first store that has a snapshot of the cluster.
func (r *run) readHistory(ctx context.Context) *delta.History {
	cluster := swarmdir.ClusterID(os.DirFS(r.Dir))
	o := delta.HistoryOptions{Trusted: r.trusted, Now: time.Now()}
	var last snapshot.Manifest
	if data, err := textfile.Read(r.lastManifestFile()); err == nil && json.Unmarshal(data, &last) == nil {
		o.Known = []*snapshot.Manifest{&last}
	}
	for _, store := range r.to.stores {
		ctx, cancel := context.WithTimeout(ctx, historyTimeout/time.Duration(len(r.to.stores)))
		h, err := delta.ReadHistory(ctx, store, cluster, o)
		cancel()
		if err != nil {
			slog.Debug("cannot compare the log with a store", "store", store.URL(), "error", err)
		} else if len(h.Timelines) > 0 {
			return h
		}
	}
	h, _ := delta.ReadHistory(ctx, nil, cluster, o) // only a store can fail
	return h
}

// noteTimeline records a new snapshot, and warns if it has begun a timeline without a recovery.
func (r *run) noteTimeline(before *delta.History, m *snapshot.Manifest) {
	if t := m.Timeline; t != nil && t.ID != t.Recovery && t.Cause != delta.CauseForced && before.Get(t.ID) == nil {
		text := "this manager's log does not continue the stored log, so this snapshot starts timeline " + t.ID
		if parent := before.Get(t.Parent); parent != nil {
			text += ". The last snapshot of the other history is " + string(parent.Newest().Name)
		}
		r.warn(text)
	}
	data, err := json.Marshal(m)
	if err == nil {
		err = durable.WriteFile(r.lastManifestFile(), data, 0o600)
	}
	if err != nil {
		slog.Warn("cannot record the snapshot's timeline", "error", err)
	}
}
