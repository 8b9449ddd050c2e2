package delta

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// A rehearsal that outlives the real swarm is the only timeline with writes around a later time.
func TestNoteAboutCopy(t *testing.T) {
	hour := func(n int) time.Time { return time.Date(2020, 1, 1, n, 0, 0, 0, time.UTC) }
	snapshots := []*snapshot.Manifest{{}}
	fork := snapshot.Timeline{ID: "fork", Parent: snapshot.InitialTimeline, ForkIndex: 2, Cause: "all-lost", Started: hour(2), Follows: hour(2)}
	for lastWrite, want := range map[int]bool{1: false, 3: true} {
		h := &History{Timelines: []*Timeline{
			{Timeline: snapshot.Timeline{ID: snapshot.InitialTimeline}, Until: hour(lastWrite), Snapshots: snapshots},
			{Timeline: fork, Until: hour(5), Snapshots: snapshots},
		}}
		notes := strings.Join(h.Explain(h.Get("fork"), PointInTime{Time: hour(4)}), "\n")
		if strings.Contains(notes, "may be a copy") != want {
			t.Errorf("with the parent's last write at %d:00, the notes are %q", lastWrite, notes)
		}
	}
}
