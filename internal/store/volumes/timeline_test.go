package volumes

import (
	"errors"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func hour(n int) time.Time { return day.Add(time.Duration(n) * time.Hour) }

var original = workload.Lineage{}.OrInitial()

func forked(parent workload.Lineage, id string, at int) workload.Lineage {
	return append(append(workload.Lineage{}, parent...), workload.Fork{ID: id, Started: hour(at)})
}

func madeIn(l workload.Lineage, at int) *Backup {
	return &Backup{Service: "db", NodeID: "n1", Lineage: l, Started: hour(at)}
}

// stored is a timeline of snapshots that begins and ends at these hours. Without a recovery, it is a manual fork.
func stored(id, recovery string, from, until int) *delta.Timeline {
	t := &delta.Timeline{Timeline: snapshot.Timeline{ID: id, Recovery: recovery}, Until: hour(until), Snapshots: []*snapshot.Manifest{{}}}
	if id != snapshot.InitialTimeline {
		t.Parent, t.Started, t.Follows = snapshot.InitialTimeline, hour(from), hour(from)
	}
	return t
}

func TestRecordsWithoutTimeline(t *testing.T) {
	const recovery = `{"id":"first","started":"2025-11-21T10:00:00Z"`
	for label, want := range map[string]bool{recovery + "}": true, recovery + `,"ancestors":[{"id":"initial"}]}`: false} {
		x := &Index{}
		x.Follow(workload.ParseLineage(map[string]string{snapshot.TimelineLabel: label}))
		if before := madeIn(nil, 9); !x.Includes(before) || !x.IsInherited(before) {
			t.Errorf("%s: a backup from before the recovery is not inherited", label)
		}
		if got := x.Includes(madeIn(nil, 11)); got != want {
			t.Errorf("%s: a later backup is included: %t", label, got)
		}
	}
}

func TestClaims(t *testing.T) {
	type history = []*delta.Timeline
	const week, initial, unknown = 7 * 24, snapshot.InitialTimeline, "an error"
	first, old := forked(original, "first", 10), madeIn(original, 5)
	for name, c := range map[string]struct {
		own     workload.Lineage
		others  []*Backup
		history history
		now     int
		want    string
	}{
		"soon after a recovery":          {first, nil, nil, week, initial},
		"long after a recovery":          {first, nil, history{stored(initial, "", 0, 9), stored("first", "first", 10, 2*week)}, 2 * week, ""},
		"the parent has made a backup":   {first, []*Backup{madeIn(original, 11)}, nil, 9 * week, initial},
		"the parent makes snapshots":     {first, nil, history{stored(initial, "", 0, 2*week), stored("first", "first", 10, 2*week)}, 2 * week, initial},
		"a copy of a recovered swarm":    {forked(first, "copy", 2*week), nil, nil, 2*week + 1, "first"},
		"a child without a backup":       {original, []*Backup{madeIn(original, 11)}, history{stored("first", "first", 10, 12)}, 13, "first"},
		"a child with a backup":          {original, []*Backup{madeIn(first, 11)}, nil, 13, ""},
		"a child that has ended":         {original, nil, history{stored("first", "first", 10, 12)}, 2 * week, ""},
		"soon after a manual fork":       {original, nil, history{stored(initial, "", 0, 9), stored("manual", "", 10, 12)}, 13, initial},
		"long after a manual fork":       {original, nil, history{stored(initial, "", 0, 9), stored("manual", "", 10, 12)}, 2 * week, ""},
		"both sides of a manual fork":    {original, nil, history{stored(initial, "", 0, 12), stored("manual", "", 10, 12)}, 13, unknown},
		"the label of the swarm is junk": {workload.ParseLineage(map[string]string{snapshot.TimelineLabel: "{"}), nil, nil, 13, unknown},
	} {
		got := unknown
		x := &Index{}
		x.Follow(c.own)
		if claims, err := x.Claims(append(c.others, old), &delta.History{Timelines: c.history}, workload.Machines{}, nil, hour(c.now)); !errors.Is(err, ErrTimelineUnknown) {
			require.NoError(t, err)
			got = claims.Of(old)
		}
		if got != c.want {
			t.Errorf("%s: the claim is %q, want %q", name, got, c.want)
		}
	}
}

func TestChooseTimeline(t *testing.T) {
	const initial, several = snapshot.InitialTimeline, "several"
	first := forked(original, "first", 10)
	recovered := []*Backup{madeIn(original, 5), madeIn(first, 11)}
	fork := &snapshot.Timeline{ID: "first", Recovery: "first", Parent: initial, ForkIndex: 1, Cause: "all-lost", Started: hour(10), Follows: hour(10)}
	snapshotsAt := func(hours ...int) []*delta.Timeline {
		known := []*snapshot.Manifest{{Name: snapshot.NewName("c", "new", hour(10)), Created: hour(10), Timeline: fork}}
		for _, at := range hours {
			known = append(known, &snapshot.Manifest{Name: snapshot.NewName("c", "old", hour(at)), Created: hour(at), Contents: snapshot.Contents{Term: 2}})
		}
		h, err := delta.ReadHistory(t.Context(), nil, "c", delta.HistoryOptions{Known: known})
		require.NoError(t, err)
		return h.Timelines
	}
	for name, c := range map[string]struct {
		all     []*Backup
		history []*delta.Timeline
		at      time.Time
		want    string
	}{
		"after a recovery":          {recovered, nil, time.Time{}, "first"},
		"before a recovery":         {recovered, nil, hour(9), initial},
		"after a rehearsal":         {append(recovered, madeIn(original, 12)), snapshotsAt(7, 9, 11), time.Time{}, initial},
		"an old host is back":       {append(recovered, madeIn(original, 12)), snapshotsAt(7, 9), time.Time{}, several},
		"only it has backups":       {[]*Backup{madeIn(original, 12)}, snapshotsAt(7, 9), time.Time{}, several},
		"no snapshots":              {append(recovered, madeIn(original, 12)), nil, time.Time{}, several},
		"a manual fork":             {recovered[:1], []*delta.Timeline{stored(initial, "", 0, 12), stored("manual", "", 10, 12)}, time.Time{}, initial},
		"during a rehearsal":        {append(recovered, madeIn(original, 12)), nil, hour(11), several},
		"only snapshots show life":  {recovered, snapshotsAt(6, 9, 12), time.Time{}, initial},
		"a rehearsal has the last":  {append(recovered, madeIn(original, 12), madeIn(first, 13)), nil, time.Time{}, several},
		"recovered after rehearsal": {append(recovered, madeIn(forked(original, "second", 20), 21)), nil, time.Time{}, "second"},
	} {
		got := several
		if l, _, err := ChooseTimeline(c.all, &delta.History{Timelines: c.history}, "", c.at); !errors.Is(err, delta.ErrSeveralTimelines) {
			require.NoError(t, err)
			got = l.Own().ID
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestIndexIsIncomplete(t *testing.T) {
	m := newManager(t, t.TempDir())
	good := m.put(day).Store
	for name, c := range map[string]struct {
		stores  []snapshot.Store
		trusted []string
		want    error
	}{
		"complete":        {[]snapshot.Store{good, file.New(t.TempDir())}, nil, nil},
		"failed listing":  {[]snapshot.Store{faulty{good, false}, good}, nil, snapshot.ErrStore},
		"failed download": {[]snapshot.Store{faulty{good, true}, good}, nil, snapshot.ErrStore},
		"untrusted":       {[]snapshot.Store{good}, []string{newManager(t, m.dir).verifier}, ErrUnreadable},
	} {
		x, err := Read(t.Context(), c.stores, "c", c.trusted)
		require.NoError(t, err)
		_, err = x.Everything(t.Context(), "")
		require.NoError(t, err)
		if err := x.CheckComplete(); !errors.Is(err, c.want) {
			t.Errorf("%s: got the error %v", name, err)
		}
	}
}
