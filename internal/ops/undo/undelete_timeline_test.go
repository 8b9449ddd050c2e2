package undo

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// The command that confirms a plan has an index instead of the time.
func TestIndexAndTimelineNameTheStateAtATime(t *testing.T) {
	s := swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), swarmgen.Options{})
	w := deltatest.New(t, s.Dir)
	h := host.New(config.Config{StateDir: t.TempDir(), Stores: []config.Store{{URL: w.Store.URL()}}}, host.Options{})
	read := func(at delta.PointInTime, timeline string) (*raftlog.State, string) {
		t.Helper()
		state, chosen, err := readState(t.Context(), h, UndeleteOptions{Opened: func(*raftlog.Log) {}, Source: host.Source{SnapshotRef: host.SnapshotRef{
			Name: snapshot.Latest, Identities: host.Identities{Files: []string{w.IdentityFile}}, Latest: host.Latest{Timeline: timeline}, At: at, AnySigner: true,
		}}})
		require.NoError(t, err)
		return state, chosen.Timeline
	}
	fork := w.Backup().Contents.Index
	s.Uncommitted(func() { s.Secrets("old", 1) })
	w.Ship(fork)
	then := delta.PointInTime{Time: time.Now()}
	if _, timeline := read(then, ""); timeline != "" {
		t.Errorf("got timeline %q in a store without forks", timeline)
	}

	s.Overwrite(fork + 1)
	now := time.Now()
	w.Timeline = &snapshot.Timeline{ID: "recovery", Recovery: "recovery", Parent: snapshot.InitialTimeline, ForkIndex: fork, Started: now, Follows: now}
	w.Backup()
	planned, timeline := read(then, "")
	if confirmed, _ := read(delta.PointInTime{Index: planned.Index}, timeline); len(confirmed.OfKind(raftlog.KindSecret)) != 1 {
		t.Errorf("index %d of timeline %q lacks the secret", planned.Index, timeline)
	}
}
