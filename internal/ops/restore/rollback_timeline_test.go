package restore

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/catalog"
	"github.com/swarmdr/swarmdr/pkg/delta"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestRollbackEndsItsTimeline(t *testing.T) {
	w := deltatest.New(t, fixture.Copy(t, fixture.Plain).Dir)
	ctx, first := t.Context(), w.Backup()
	h := host.New(config.Config{StateDir: t.TempDir()}, host.Options{Stores: []string{"file://" + t.TempDir(), w.Store.URL()}})
	recoverAs := func(id string) *recovery.Journal {
		j := &recovery.Journal{Begun: time.Now(), Plan: recovery.Plan{Situation: "all-lost", Evidence: recovery.Evidence{Contents: first.Contents}}}
		w.Timeline = &snapshot.Timeline{ID: id, Recovery: id, Parent: snapshot.InitialTimeline, ForkIndex: 1, Cause: "all-lost", Started: j.Begun, Follows: j.Begun}
		w.Backup()
		j.Undo = &recovery.Undoing{Begun: time.Now(), Finished: time.Now(), Kept: "kept"}
		time.Sleep(2 * time.Millisecond) // a marker has milliseconds
		return j
	}
	wantLatest := func(want string) {
		t.Helper()
		history, err := delta.ReadHistory(ctx, w.Store, first.Name.Cluster(), delta.HistoryOptions{})
		require.NoError(t, err)
		if got, err := history.Latest(); err != nil || got.ID != want {
			t.Fatalf("the latest is %v, want %s: %v", got, want, err)
		}
		time.Sleep(2 * time.Millisecond)
	}
	mistaken := recoverAs("mistaken")
	wantLatest("mistaken")
	abandonTimeline(ctx, h, mistaken)
	wantLatest(snapshot.InitialTimeline)

	recoverAs("intended")
	abandonTimeline(ctx, h, mistaken)
	wantLatest("intended")
	abandonTimeline(ctx, h, recoverAs("rehearse"))
	wantLatest("intended")

	require.NoError(t, catalog.AcceptTimeline(ctx, h, first.Name.Cluster(), snapshot.InitialTimeline, "overruled"))
	wantLatest(snapshot.InitialTimeline)
}
