package delta_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

// forkAt describes a timeline that leaves the initial one after index 2, at the time of a letter.
func forkAt(id, cause string, letter byte) *snapshot.Timeline {
	return &snapshot.Timeline{ID: id, Parent: snapshot.InitialTimeline, ForkIndex: 2, Cause: cause, Started: at(letter), Follows: at(letter)}
}

func TestChoose(t *testing.T) {
	type snapshots = []*snapshot.Manifest
	const initial, several = snapshot.InitialTimeline, "several"
	first, second := forkAt("first", "all-lost", 'e'), forkAt("second", "all-lost", 'g')
	threeVoters, merging := manifestAt('f', forkAt("by-hand", "", 'e')), manifestAt('h', first)
	threeVoters.Contents.Voters, merging.Committed.Includes = 3, map[string]uint64{"second": 7}
	recovered, rehearsed := snapshots{manifestAt('c', nil), manifestAt('g', first)}, snapshots{manifestAt('a', nil), manifestAt('d', nil), manifestAt('f', first), manifestAt('h', nil)}
	outlived := snapshots{manifestAt('f', nil), manifestAt('h', first)}
	third, unstored := forkAt("third", "all-lost", 'j'), forkAt("unstored", "rewind", 'j')
	unstored.ForkIndex = 4
	for _, c := range []struct {
		name      string
		snapshots snapshots
		id        string
		at        delta.PointInTime
		want      string
	}{
		{"latest after a recovery", recovered, "", delta.PointInTime{}, "first"},
		{"before a recovery", recovered, "", delta.PointInTime{Time: at('b')}, initial},
		{"the quiet period", recovered, "", delta.PointInTime{Time: at('d')}, initial},
		{"after a recovery", recovered, "", delta.PointInTime{Time: at('f')}, "first"},
		{"a shared index", recovered, "first", delta.PointInTime{Index: 2}, initial},
		{"a repeated index", recovered, "", delta.PointInTime{Index: 3}, several},
		{"a repeated index with an ID", recovered, "first", delta.PointInTime{Index: 3}, "first"},
		{"latest after a rehearsal", rehearsed, "", delta.PointInTime{}, initial},
		{"during a rehearsal", rehearsed, "", delta.PointInTime{Time: at('f')}, several},
		{"a rehearsal has the last write", outlived, "", delta.PointInTime{}, several},
		{"a recovery during a rehearsal", snapshots{manifestAt('f', nil), manifestAt('h', second), manifestAt('i', first)}, "", delta.PointInTime{}, several},
		{"a fork by hand that may be the real swarm", snapshots{threeVoters, manifestAt('h', nil)}, "", delta.PointInTime{}, several},
		{"the quiet period after a rehearsal", append(rehearsed, manifestAt('k', third)), "", delta.PointInTime{Time: at('i')}, initial},
		{"the quiet period, if a rehearsal has the last write", append(outlived, manifestAt('k', third)), "", delta.PointInTime{Time: at('i')}, several},
		{"the quiet period before a rewind to entries that were never stored", snapshots{manifestAt('c', nil), manifestAt('g', first), manifestAt('k', unstored)},
			"", delta.PointInTime{Time: at('i')}, "first"},
		{"a duplicate", snapshots{manifestAt('c', nil), manifestAt('g', second), merging}, "", delta.PointInTime{}, "first"},
	} {
		h, err := delta.ReadHistory(t.Context(), nil, "c", delta.HistoryOptions{Known: c.snapshots})
		require.NoError(t, err)
		got := several
		if chosen, err := h.Choose(c.id, c.at); !errors.Is(err, delta.ErrSeveralTimelines) {
			require.NoError(t, err)
			got = chosen.ID
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestBasesOfTimelinesAndManagers(t *testing.T) {
	of := func(node string, m *snapshot.Manifest) *snapshot.Manifest {
		m.Contents.NodeID, m.Name = node, snapshot.Name(fmt.Sprint(node, m.Contents.Index))
		return m
	}
	deltas := func(timeline, letters string) (all []delta.Stored) {
		for _, letter := range []byte(letters) {
			index := uint64(letter - 'a' + 1)
			all = append(all, delta.Stored{Name: delta.Name{Timeline: timeline, First: index, Last: index, Leadership: 1, From: at(letter), Until: at(letter)}})
		}
		return all
	}
	keep, fork := at('d').Sub(at('a')), forkAt("first", "rewind", 'c')
	for _, c := range []struct {
		name      string
		snapshots []*snapshot.Manifest
		deltas    []delta.Stored
		want      string
	}{
		{"a base for each timeline", []*snapshot.Manifest{of("m", manifestAt('a', nil)), of("m", manifestAt('c', fork))},
			append(deltas("", "bcd"), deltas("first", "de")...), "[m1 m3]"},
		{"the manager of the last base may have left", []*snapshot.Manifest{of("m", manifestAt('a', nil)), of("gone", manifestAt('b', nil)), of("m", manifestAt('f', nil))},
			deltas("", "bcdef"), "[m1]"},
	} {
		if got := fmt.Sprint(delta.NewPlan(c.deltas, c.snapshots, keep, at('z')).Bases); got != c.want {
			t.Errorf("%s: the bases are %s, want %s", c.name, got, c.want)
		}
	}
}

// backups stores snapshots of generated swarms.
type backups struct {
	*testing.T
	store  snapshot.Store
	signer string
	swarm  *swarmgen.Swarm
	image  string // a copy of its directory from before its last writes
}

func newBackups(t *testing.T) backups {
	signer, _, err := snapshot.GenerateSigner("test")
	require.NoError(t, err)
	b := backups{t, snapshottest.NewMem(), signer, swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), swarmgen.Options{}), filepath.Join(t.TempDir(), "image")}
	b.swarm.Secrets("shared", 3)
	require.NoError(t, os.CopyFS(b.image, os.DirFS(b.swarm.Dir)))
	b.swarm.Secrets("lost", 3)
	return b
}

// take writes a snapshot as a release without timelines does, unless identify is set.
func (b backups) take(dir string, identify bool) *snapshot.Manifest {
	_, recipient, errIdentity := snapshot.GenerateIdentity()
	to, errRecipients := snapshot.ParseRecipients([]string{recipient})
	h, err := delta.ReadHistory(b.Context(), b.store, b.swarm.ClusterID(), delta.HistoryOptions{})
	require.NoError(b, errors.Join(errIdentity, errRecipients, err))
	o := snapshot.BackupOptions{Dir: dir, ScratchDir: b.TempDir(), Mode: snapshot.Hot, Store: b.store, Recipients: to, Signer: b.signer}
	if identify {
		o.Identify = h.Identify
	}
	time.Sleep(2 * time.Millisecond) // the name has milliseconds
	m, err := snapshot.Backup(b.Context(), o)
	require.NoError(b, err)
	return m
}

func (b backups) plan() *snapshot.Plan {
	plan, err := snapshot.PlanExpiry(b.Context(), b.store, "", snapshot.Policy{Last: 1, AllowShrink: true}, nil, time.Now())
	require.NoError(b, err)
	return plan
}

func TestIdentifyRollback(t *testing.T) {
	b := newBackups(t)
	shared := b.take(b.image, true)
	if m := b.take(b.swarm.Dir, true); shared.Timeline != nil || m.Timeline != nil {
		t.Fatalf("one history has the timelines %+v and %+v", shared.Timeline, m.Timeline)
	}
	fork := b.take(b.image, true).Timeline
	if fork == nil || fork.Parent != snapshot.InitialTimeline || fork.Cause != "" {
		t.Fatalf("the rolled back log has the timeline %+v", fork)
	}
	b.swarm.Secrets("later", 1)
	if m := b.take(b.swarm.Dir, true); m.Timeline != nil {
		t.Errorf("the original has moved to %+v", m.Timeline)
	}
}

func TestLastSnapshotBeforeBreakStays(t *testing.T) {
	b := newBackups(t)
	good := b.take(b.swarm.Dir, false)
	b.take(b.image, false)
	if slices.ContainsFunc(b.plan().Remove, func(c snapshot.Candidate) bool { return c.Name == good.Name }) {
		t.Error("the last snapshot before the log went backwards expires")
	}
}

func TestExpireNeedsTheBases(t *testing.T) {
	b := newBackups(t)
	b.take(b.image, true)
	b.take(b.swarm.Dir, true)
	name := delta.Name{Cluster: b.swarm.ClusterID(), First: 1, Last: 1, Digest: "0000000000000000"}
	require.NoError(t, delta.Put(t.Context(), b.store, name, nil))
	plan := b.plan()
	if done, err := snapshot.Expire(t.Context(), b.store, plan); !errors.Is(err, snapshot.ErrBasesUnknown) || len(done.Removed) > 0 {
		t.Fatalf("removed %v: %v", done.Removed, err)
	}
	_, err := delta.PlanRetention(t.Context(), b.store, plan, time.Hour, time.Now())
	require.NoError(t, err)
	if done, err := snapshot.Expire(t.Context(), b.store, plan); err != nil || len(done.Removed) != 1 {
		t.Errorf("removed %v: %v", done.Removed, err)
	}
}

// A manager that was rolled back to an earlier term resembles a deposed leader, unless a write has shown
// that it has all committed entries.
func TestCurrentLogDiverges(t *testing.T) {
	stored := manifestAt('c', nil)
	stored.Contents.Term, stored.Committed.Term = 2, 2
	h, err := delta.ReadHistory(t.Context(), nil, "c", delta.HistoryOptions{Known: []*snapshot.Manifest{stored}})
	require.NoError(t, err)
	log := logOf("a1 b1 x1")
	own := delta.OwnLog{
		First: 1, Last: 3, Leadership: 1, Committed: delta.PointOf(log[1]),
		Point: func(index uint64) (delta.Point, bool) { return delta.PointOf(log[index-1]), true },
	}
	for current, want := range map[bool]delta.Relation{false: delta.Unknown, true: delta.Diverges} {
		own.Current = current
		if got := h.Timelines[0].Compare(own); got != want {
			t.Errorf("current %t: the relation is %d, want %d", current, got, want)
		}
	}
}
