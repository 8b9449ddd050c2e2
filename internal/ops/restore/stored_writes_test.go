package restore

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestCompareWrites(t *testing.T) {
	commit := func(node, timeline string, index uint64) replacement.Commit {
		return replacement.Commit{Position: replacement.Position{NodeID: node, Timeline: timeline, Term: 2, Index: index}, Written: time.Unix(int64(index), 0)}
	}
	e := &recovery.Evidence{
		Contents: snapshot.Contents{NodeID: "id-m3", Term: 2, Index: 100},
		Peers:    []recovery.Peer{{NodeID: "id-m1", Hostname: "m1"}, {NodeID: "id-m2", Hostname: "m2"}},
	}
	known := []replacement.Commit{commit("id-m1", snapshot.InitialTimeline, 90), commit("id-m2", "a-copy", 200)}
	if w := compareWrites(e, known); w.Lacking != nil || w.Newest == nil || w.Newest.Manager != "m1" {
		t.Errorf("the log has all writes of its timeline, but got %+v and %+v", w.Newest, w.Lacking)
	}

	known = append(known, commit("id-m2", snapshot.InitialTimeline, 120), commit("id-m1", snapshot.InitialTimeline, 110))
	want := StoredWrite{NodeID: "id-m2", Manager: "m2", Written: time.Unix(120, 0)}
	if w := compareWrites(e, known); w.Lacking == nil || *w.Lacking != want {
		t.Errorf("lacks %+v, want %+v", w.Lacking, want)
	}

	e.Snapshot = &recovery.Fetched{Manager: recovery.Peer{NodeID: "id-m3", Hostname: "m3"}}
	known = append(known, commit("id-m3", snapshot.InitialTimeline, 130))
	if w := compareWrites(e, known); w.Lacking == nil || w.Lacking.Manager != "m3" {
		t.Errorf("a new host lacks %+v, want the later write of the snapshot's own manager", w.Lacking)
	}
}
