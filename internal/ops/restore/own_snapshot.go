package restore

import (
	"context"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/delta"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// suggestOwnSnapshot names the snapshot of the manager that this host was, if the host cannot keep
// that node ID with the chosen snapshot. It is only advice, so it returns "" after an error.
func (t *Target) suggestOwnSnapshot(ctx context.Context, e *recovery.Evidence, ref host.SnapshotRef) string {
	if e.Snapshot == nil || e.Snapshot.OtherHost == nil || e.Snapshot.OtherHost.NodeID == "" {
		return ""
	}
	was := e.Snapshot.OtherHost
	end := e.Contents.Index
	trusted, err := t.host.TrustedSigners(ctx)
	if err != nil {
		return ""
	}
	newest, err := snapshot.NewestOfEach(ctx, t.snapshot.Store, e.Snapshot.Name.Cluster()+"/"+was.NodeID+"/", snapshot.NewestOptions{
		Trusted: trusted, Now: time.Now(),
		Fits: func(m *snapshot.Manifest) bool {
			return m.TimelineID() == e.Snapshot.Timeline && m.Contents.Index <= end
		},
	})
	if err != nil || len(newest) == 0 || newest[0].Manifest == nil {
		return ""
	}
	m := newest[0].Manifest
	switch {
	case m.Contents.Index == end:
		return fmt.Sprintf("%s has its own snapshot with the same entries. To recover as %[1]s, use --snapshot %s.", was.Hostname, m.Name)
	case t.reaches(ctx, ref, m.Name, end):
		return fmt.Sprintf("%s has its own snapshot, and the shipped log continues from it to the same entry. To recover as %[1]s, use --snapshot %s --at %d.", was.Hostname, m.Name, end)
	}
	return fmt.Sprintf("The newest snapshot of %s ends earlier, at index %d instead of %d. To recover as %[1]s and lose the later entries, use --snapshot %[4]s.", was.Hostname, m.Contents.Index, end, m.Name)
}

// reaches reports whether the shipped log leads from a snapshot to an index.
func (t *Target) reaches(ctx context.Context, ref host.SnapshotRef, name snapshot.Name, index uint64) bool {
	h := t.host
	if t.snapshot.URL != "" {
		h = h.WithStores(t.snapshot.URL)
	}
	ref.Name = string(name)
	ref.At = delta.PointInTime{Index: index}
	ref.Key = t.gather.Key
	ref.Shipped = true
	opened, err := h.OpenSnapshot(ctx, ref)
	if err != nil {
		return false
	}
	defer opened.Close()
	return opened.Replayed != nil && opened.Replayed.Index == index
}
