package delta_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"filippo.io/age/plugin"
	"pgregory.net/rapid"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestResolve(t *testing.T) {
	for _, c := range []struct {
		name, snapshot, deltas, want string
		broken                       error
	}{
		{"in a row", "a1", "a1 [b1]; a1 b1 [c1 d1]", "a1 b1 c1 d1", nil},
		{"begins before the snapshot", "a1 b1 c1", "a1 [b1 c1 d1]", "a1 b1 c1 d1", nil},
		{"the snapshot goes further", "a1 | b1 c1", "a1 [b1]", "a1 b1 c1", nil},
		{"two shippers", "a1", "a1 [b1 c1]; a1 b1 [c1 d1 e1]; a1 b1 c1 [d1]; a1 b1 c1 d1 [e1 f1]", "a1 b1 c1 d1 e1 f1", nil},
		{"a replaced tail", "a1", "a1 [b1 c1 d1]; a1 b1 [e2]", "a1 b1 e2", nil},
		{"a replaced tail of the snapshot", "a1 | b1 c1", "a1 [d2]", "a1 d2", nil},
		{"a deposed leader ships last", "a1", "a1 [b2]; a1 [x1 y1]; a1 x1 y1 [z1]", "a1 b2", nil},
		{"a deposed leader after the snapshot", "a1 b2", "a1 x1 y1 [z1]", "a1 b2", nil},
		{"an older entry replaces a newer one", "a1", "a1 [c3]; a1 [b2] d4", "a1 b2", nil},
		{"a replaced entry comes back", "a1", "a1 [b2]; a1 [c3]; a1 b2 [d4]", "a1 b2 d4", nil},
		{"a later leader merges", "a1", "a1 {b1 c1} d1 e2; a1 b1 c1 [d1]", "a1 b1 c1 d1", nil},
		{"a merge hides the way to a later leader", "a1", "a1 [e2 f2]; a1 {b1 g3 h3 i3}; a1 e2 [f2 l5 m5]", "a1 e2 f2 l5 m5", nil},
		{"a bad merge", "a1", "a1 {b1 c1}!; a1 [b1]; a1 b1 [c1]", "a1 b1 c1", nil},
		{"a bad small one that is merged", "a1", "a1 {b1 c1}; a1 [b1]!", "a1 b1 c1", nil},
		{"missing", "a1", "a1 [b1]; a1 b1 c1 [d1]", "a1 b1", delta.ErrMissing},
		{"the first is missing", "a1", "a1 b1 [c1]", "a1", delta.ErrMissing},
		{"damaged", "a1", "a1 [b1]; a1 b1 [c1]!; a1 b1 c1 [d1]", "a1 b1", delta.ErrDamaged},
		{"the replacement is damaged", "a1", "a1 [b1 c1]; a1 [d2]!", "a1 b1 c1", delta.ErrDamaged},
		{"a merge from before the snapshot is damaged", "a1 b1", "a1 {b1 c1}!", "a1 b1", delta.ErrDamaged},
		{"an ended history with the same terms", "a1 x2", "a1 b2 [c2]; a1 b2 c2 [d2]; a1 x2 [y2]", "a1 x2 y2", nil},
		{"a later history", "a1", "a1 [b2]; a1 x2 [y2]", "a1 b2", delta.ErrMissing},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRig(t)
			r.shipAll(c.deltas)
			if got, chain := r.resolve(c.snapshot, delta.ResolveOptions{}); got != c.want || !errors.Is(chain.Break, c.broken) {
				t.Errorf("%q, %v; want %q, %v", got, chain.Break, c.want, c.broken)
			}
		})
	}
}

func TestResolveAfterRaftSnapshot(t *testing.T) {
	for _, c := range []struct {
		name, snapshot, deltas, want string
		identified                   bool
	}{
		{"the same leader", "a1 b1", "a1 b1 [c1]?; a1 b1 c1 [d2]", "a1 b1 c1 d2", true},
		{"after another delta", "a1", "a1 [b1]; a1 b1 [c1]?", "a1 b1 c1", true},
		{"a tail that may have been replaced", "a1 | b1", "a1 x2 [y2]?", "a1 b1", true},
		{"a snapshot that predates timelines", "a1 b1", "a1 x1 [y1]?", "a1 b1", false},
	} {
		r := newRig(t)
		r.shipAll(c.deltas)
		got, chain := r.resolve(c.snapshot, delta.ResolveOptions{Base: delta.Base{Identified: c.identified}})
		if stops := got == "a1 b1"; got != c.want || errors.Is(chain.Break, delta.ErrMissing) != stops {
			t.Errorf("%s: %q, %v; want %q", c.name, got, chain.Break, c.want)
		}
	}
}

func TestResolveToPointInTime(t *testing.T) {
	const recovered = "a1 [b1 c1]; a1 b1 c1 [d1]; a1 {b1 x2 y2}"
	for _, c := range []struct {
		deltas   string
		to       delta.PointInTime
		want     string
		complete bool
	}{
		{"a1 [b1 c1 d1]", delta.PointInTime{Index: 3}, "a1 b1 c1", true},
		{"a1 [b1]", delta.PointInTime{Index: 3}, "a1 b1", false},
		{"a1 [b1 c1 d1]", delta.PointInTime{Time: at('c')}, "a1 b1 c1", true},
		{"a1 [b1 c1 d1]", delta.PointInTime{Time: at('c').Add(-1)}, "a1 b1", true},
		{"a1 [b1]; a1 b1 [f1]", delta.PointInTime{Time: at('d')}, "a1 b1", true},
		{"a1 [b1]; a1 b1 c1 [f1]", delta.PointInTime{Time: at('d')}, "a1 b1", false},
		{"a1 [b1]; a1 b1 [c1 f1]!", delta.PointInTime{Time: at('d')}, "a1 b1", false},
		{recovered, delta.PointInTime{Time: at('c')}, "a1 b1 c1", true},
		{recovered, delta.PointInTime{Time: at('x')}, "a1 b1 x2", true},
	} {
		r := newRig(t)
		r.shipAll(c.deltas)
		if got, chain := r.resolve("a1", delta.ResolveOptions{To: c.to}); got != c.want || chain.Complete != c.complete {
			t.Errorf("%s to %s: %q, complete %v; want %q, %v", c.deltas, c.to, got, chain.Complete, c.want, c.complete)
		}
	}
}

func TestResolveNeedsSignerAndIdentity(t *testing.T) {
	r, other := newRig(t), newRig(t)
	other.Store = r.Store
	r.ship("a1 [b1]")
	other.ship("a1 b1 [c1]")
	for want, trusted := range map[error][]string{snapshot.ErrUntrusted: {r.Verifier}, snapshot.ErrNoIdentity: nil} {
		if got, c := r.resolve("a1", delta.ResolveOptions{Trusted: trusted}); got != "a1 b1" || !errors.Is(c.Break, want) {
			t.Errorf("%q, %v; want %v", got, c.Break, want)
		}
	}
}

// A plugin failure must not be treated as a gap, or a recovery would lose intact deltas.
func TestResolveFailsWithoutPlugin(t *testing.T) {
	r := newRig(t)
	r.ship("a1 [b1]")
	with, err := snapshot.OpenIdentities(strings.NewReader(plugin.EncodeIdentity("missing", []byte{1})), nil)
	require.NoError(t, err)
	base := delta.Base{Cluster: "c", Time: at('a'), Tail: []delta.Point{delta.PointOf(logOf("a1")[0])}}
	if _, err := delta.Resolve(t.Context(), r.Store, delta.ResolveOptions{Base: base, With: with, ScratchDir: t.TempDir()}); !errors.Is(err, snapshot.ErrPlugin) {
		t.Errorf("got %v", err)
	}
}

// Each leader continues a part of an earlier leader's log, and ships it in pieces that
// overlap. The reader gets the log of the last leader.
func TestLastLeaderWins(t *testing.T) {
	rapid.Check(t, func(draw *rapid.T) {
		between := func(low, high int) int { return rapid.IntRange(low, high).Draw(draw, "n") }
		r, logs, letter := newRig(t), [][]string{{"a1"}}, 'a'
		for term := range between(1, 5) {
			log := logs[between(0, len(logs)-1)]
			shipped := between(1, len(log))
			log = slices.Clone(log[:shipped])
			for range between(1, 4) {
				letter++
				log = append(log, fmt.Sprintf("%c%d", letter, term+1))
			}
			for logs = append(logs, log); shipped < len(log); {
				marked, kind := slices.Clone(log), []string{"[]", "{}"}[between(0, 1)]
				first := between(1, shipped)
				shipped = between(shipped+1, len(log))
				marked[first] = kind[:1] + marked[first]
				marked[shipped-1] += kind[1:]
				draw.Log(marked)
				r.ship(strings.Join(marked, " "))
			}
		}
		got, c := r.resolve("a1", delta.ResolveOptions{})
		if want := strings.Join(logs[len(logs)-1], " "); got != want || c.Break != nil {
			draw.Fatalf("%q, %v; want %q", got, c.Break, want)
		}
	})
}
