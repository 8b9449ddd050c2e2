package snapshot_test

import (
	"errors"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// A marker accepts breaks from before it was written, in its own cluster only.
func TestAccept(t *testing.T) {
	noon := time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)
	name := func(cluster string, minutes int) snapshot.Name {
		return snapshot.NewName(cluster, "n", noon.Add(time.Duration(minutes)*time.Minute))
	}
	kept := []snapshot.Marker{
		{Name: name("d", 60), Reason: "before the upgrade", At: noon.Add(2 * time.Hour)},
		{Name: name("c", -30), Reason: "recovered", At: noon, AcceptsBreaks: true},
	}
	for what, test := range map[string]struct {
		kind          snapshot.BreakKind
		before, later snapshot.Name
		grave         bool
	}{
		"before it":          {snapshot.Backwards, name("c", -20), name("c", -10), false},
		"just then":          {snapshot.Fork, name("c", -20), name("c", 0), false},
		"across it":          {snapshot.Fork, name("c", -20), name("c", 1), true},
		"after it":           {snapshot.Backwards, name("c", 10), name("c", 20), true},
		"of another cluster": {snapshot.Fork, name("d", -20), name("d", -10), true},
		"a gap":              {snapshot.Gap, name("c", 10), name("c", 20), false},
	} {
		breaks := []snapshot.Break{{Kind: test.kind, Names: []snapshot.Name{test.before, test.later}}}
		snapshot.Accept(breaks, kept)
		if got := breaks[0]; got.Grave() != test.grave || got.Accepted != nil && got.Accepted.Reason != "recovered" {
			t.Errorf("%s: %+v", what, got)
		}
	}
}

// AcceptBreaks writes a keep marker, which accepts the breaks that exist at that
// moment.
func TestAcceptBreaks(t *testing.T) {
	s := newShelf(t)
	c := s.addAll(t, "c", 3) // the newest first
	require.NoError(t, snapshot.AcceptBreaks(t.Context(), s, c[2], "recovered", "me"))
	kept, err := snapshot.Protections(t.Context(), s, "")
	if err != nil || len(kept) != 1 || kept[0].Name != c[2] || kept[0].Reason != "recovered" {
		t.Fatalf("%+v, %v", kept, err)
	}
	breaks := []snapshot.Break{{Kind: snapshot.Fork, Names: []snapshot.Name{c[1], snapshot.NewName("c", "n", time.Now().Add(-time.Second))}}}
	snapshot.Accept(breaks, kept)
	if breaks[0].Grave() {
		t.Errorf("%+v", breaks[0])
	}
	s.expire(t, s.plan(t, snapshot.Policy{Last: 1}))
	s.wantStored(t, []snapshot.Name{c[0], c[2]}, string(c[2])+".keep")
	if err := snapshot.AcceptBreaks(t.Context(), s, c[1], "", ""); !errors.Is(err, snapshot.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}
