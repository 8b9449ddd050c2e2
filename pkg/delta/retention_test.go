package delta_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func (r *rig) stored() (all []delta.Stored, ranges string) {
	for _, merged := range []bool{true, false} {
		for d, err := range delta.List(r.t.Context(), r.Store, "c", merged, 0) {
			require.NoError(r.t, err)
			all, ranges = append(all, d), fmt.Sprintf("%s %d-%d", ranges, d.First, d.Last)
		}
	}
	return all, strings.TrimSpace(ranges)
}

// manifests reads snapshots of term 1. Each is the letter of its time, and its index.
func manifests(text string) (all []*snapshot.Manifest) {
	for word := range strings.FieldsSeq(text) {
		index := uint64(word[1] - '0')
		all = append(all, &snapshot.Manifest{Name: snapshot.Name(word), Created: at(word[0]), Contents: snapshot.Contents{Index: index, Commit: index, Term: 1}})
	}
	return all
}

// Two hours are kept, and the clock is years ahead.
func TestExpire(t *testing.T) {
	const row = "a1 [b1]; a1 b1 [c1]; a1 b1 c1 [d1]; a1 b1 c1 d1 [e1]; a1 b1 c1 d1 e1 [f1]"
	for _, c := range []struct {
		name, snapshots, deltas, bases, left string
		err                                  error
	}{
		{"the last snapshot before", "a1 d4 e5 f6", row, "[d4]", "4-4 5-5 6-6", nil},
		{"it is much older", "a1 f6", row, "[a1]", "2-2 3-3 4-4 5-5 6-6", nil},
		{"it lagged", "a1 d2 f6", row, "[d2]", "2-2 3-3 4-4 5-5 6-6", nil},
		{"no snapshot", "", row, "[]", "2-2 3-3 4-4 5-5 6-6", nil},
		{"shipping has ended", "a1 z9", row, "[]", "", nil},
		{"a gap", "a1 c3", "a1 [b1]; a1 b1 c1 [d1]", "[a1 c3]", "2-2 4-4", nil},
		{"merged", "a1", row + "; a1 {b1 c1 d1}", "[a1]", "2-4 5-5 6-6", nil},
		{"a bad merge", "a1", "a1 [b1]; a1 {b1 c1}!", "[a1]", "2-3 2-2", delta.ErrDamaged},
		{"two histories", "a1", "a1 b1 [c1]; a1 b1 [x2]; a1 {b1 x2}", "[a1]", "2-3 3-3 3-3", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRig(t)
			r.shipAll(c.deltas)
			all, _ := r.stored()
			plan := delta.NewPlan(all, manifests(c.snapshots), 2*time.Hour, at('a').AddDate(9, 0, 0))
			_, err := delta.Expire(t.Context(), r.Store, plan, nil)
			if _, left := r.stored(); left != c.left || fmt.Sprint(plan.Bases) != c.bases || !errors.Is(err, c.err) {
				t.Errorf("%q, bases %v, %v; want %q, %s, %v", left, plan.Bases, err, c.left, c.bases, c.err)
			}
		})
	}
}

func TestForgedMergeRemovesNothing(t *testing.T) {
	r, other := newRig(t), newRig(t)
	other.Store = r.Store
	r.ship("a1 [b1]")
	other.ship("a1 {b1 c1}")
	all, before := r.stored()
	for want, trusted := range map[error][]string{nil: nil, snapshot.ErrUntrusted: {r.Verifier}} {
		_, err := delta.Expire(t.Context(), r.Store, delta.NewPlan(all, nil, time.Hour, at('z')), trusted)
		if _, left := r.stored(); left != before || !errors.Is(err, want) {
			t.Errorf("%q, %v; want %q, %v", left, err, before, want)
		}
	}
}

func TestSpans(t *testing.T) {
	for deltas, want := range map[string]string{
		"a1 {b1 c1}; a1 [b1]; a1 b1 c1 [x1]":                      "2-4 ",
		"a1 [b1]; a1 b1 c1 [d1]":                                  "2-2 4-4 ",
		"a1 [b1 c1]; a1 b1 c1 [d1 e1]; a1 b1 [x2]; a1 b1 x2 [y2]": "2-5 3-4 ",
	} {
		r := newRig(t)
		r.shipAll(deltas)
		spans, err := delta.Spans(t.Context(), r.Store, "c")
		require.NoError(t, err)
		got := ""
		for _, s := range spans {
			got += fmt.Sprintf("%d-%d ", s.First, s.Last)
		}
		if got != want {
			t.Errorf("%s: %q, want %q", deltas, got, want)
		}
	}
}
