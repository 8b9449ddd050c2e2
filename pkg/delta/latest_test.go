package delta

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func minute(n int) time.Time { return time.Date(2020, 1, 1, 0, n, 0, 0, time.UTC) }

// historyOf reads events of the form "TIMELINE KIND MINUTE TERM". Timeline b is a recovery of a at minute 100,
// and c is a recovery of b at minute 200. An idle snapshot and a late delta have only the writes up to minute 90.
func historyOf(t *testing.T, events string) *History {
	forks := map[string]snapshot.Timeline{
		"a": {ID: "a"},
		"b": {ID: "b", Parent: "a", ForkIndex: 1, Cause: "all-lost", Started: minute(100), Follows: minute(100)},
		"c": {ID: "c", Parent: "b", ForkIndex: 2, Cause: "all-lost", Started: minute(200), Follows: minute(200)},
	}
	h := &History{}
	for event := range strings.SplitSeq(events, ",") {
		var id, kind string
		var n int
		var term uint64
		_, err := fmt.Sscan(event, &id, &kind, &n, &term)
		require.NoError(t, err)
		if h.Get(id) == nil {
			h.Timelines = append(h.Timelines, &Timeline{Timeline: forks[id]})
		}
		line, written := h.Get(id), minute(n)
		if kind == "idle" || kind == "late" {
			written = minute(90)
		}
		switch kind {
		case "accepted":
			line.accepted = minute(n)
			continue
		case "delta", "late":
			line.activity = append(line.activity, deltaActivity(Stored{Name: Name{Until: written, Leadership: term}, Modified: minute(n)}))
		default:
			m := &snapshot.Manifest{
				Name: snapshot.NewName("c", id, minute(n)), Created: minute(n), Mode: snapshot.Mode(kind),
				Contents: snapshot.Contents{Term: term, Voters: 1}, Committed: &snapshot.Committed{Written: written},
			}
			line.Snapshots = append(line.Snapshots, m)
			line.activity = append(line.activity, snapshotActivity(m, snapshot.Entry{}))
		}
		line.Until = later(line.Until, written)
	}
	return h
}

func TestLatestAfterRecovery(t *testing.T) {
	const recovered, several = "a hot 30 2, a hot 90 2, b hot 101 3, ", "several"
	for name, c := range map[string]struct {
		events string
		at     time.Time
		want   string
	}{
		"a rehearsal":                    {events: "a delta 102 2", want: "a"},
		"a rehearsal without shipping":   {events: "a hot 150 2", want: "a"},
		"a rehearsal after an election":  {events: "a delta 95 3, a delta 102 3", want: "a"},
		"a rehearsal with cold backups":  {events: "a cold 95 2, a cold 155 3", want: "a"},
		"a return with cold backups":     {events: "a cold 95 2, a cold 155 4"},
		"a return":                       {events: "a delta 102 3"},
		"a return with unstored entries": {events: "a late 102 3, a idle 103 3, a delta 104 3"},
		"a backup without a quorum":      {events: "a idle 102 2, a delta 104 3"},
		"a return after isolation":       {events: "a hot 210 2"},
		"a time after a return":          {events: "a delta 120 3", at: minute(110)},
		"a time after a rehearsal":       {events: "a delta 120 2", at: minute(110), want: "a"},
		"a return and a second recovery": {events: "a hot 190 3, c hot 201 4, a hot 202 3"},
		"an accepted recovery":           {events: "b accepted 103 0, a delta 104 2", want: "b"},
		"accepted and recovered again":   {events: "a hot 102 2, b accepted 103 0, c hot 201 4, a hot 202 2"},
		"accepted before the recovery":   {events: "a accepted 95 0, a delta 104 3"},
		"the last acceptance":            {events: "b accepted 102 0, a accepted 103 0, a delta 104 3, b delta 105 3", want: "a"},
		"a rollback":                     {events: "a accepted 103 0", want: "a"},
		"a marker alone":                 {events: "a accepted 103 0, b delta 104 3"},
		"a rehearsal long ago":           {events: "a hot 20000 9", want: "a"},
	} {
		h, at := historyOf(t, recovered+c.events), PointInTime{Time: c.at}
		got := several
		if chosen, err := h.Choose("", at); !errors.Is(err, ErrSeveralTimelines) {
			require.NoError(t, err)
			got = chosen.ID
			if notes := fmt.Sprint(h.Explain(chosen, at)); len(h.Unended()) > 1 && !strings.Contains(notes, "timeline "+got+" is used") {
				t.Errorf("%s: the notes are %s", name, notes)
			}
		}
		if want := cmp.Or(c.want, several); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
