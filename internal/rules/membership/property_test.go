package membership_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// TestAnySwarmGetsItsShape applies the decisions to a model of a swarm. No step may lose the quorum,
// even if the new manager stays unreachable, and the zones must converge to 1-1-1, 2-2-1 or 3-2-2.
func TestAnySwarmGetsItsShape(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		w.Managers = rapid.SampledFrom([]int{3, 5, 7}).Draw(t, "wanted")
		voters := rapid.IntRange(2, 9).Draw(t, "voters")
		lost := rapid.IntRange(0, (voters-1)/2).Draw(t, "lost")
		for i := 1; i <= 9; i++ {
			w.node(fmt.Sprint("w", i))
		}
		for i := 1; i <= voters; i++ {
			n := w.node(fmt.Sprint("m", i))
			n.Labels["zone"] = rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "zone")
			if i > voters-lost {
				lose(n, time.Hour)
			}
		}
		w.followDecisions(t)
		zones := make([]int, 3)
		for _, n := range w.Voters() {
			zones[n.Labels["zone"][0]-'a']++
		}
		if len(w.Voters()) != w.Managers || w.reachable() != w.Managers || slices.Max(zones)-slices.Min(zones) > 1 {
			t.Fatalf("it ends with %v, %d of them reachable", zones, w.reachable())
		}
	})
}

func (w *world) followDecisions(t *rapid.T) {
	now := noon
	for range 100 {
		switch next := membership.Decide(w.View, w.Policy, now); {
		case next.Idle():
			return
		case next.Due():
			w.Journal.Begin(*next.Step, w.View, w.Policy, now)
			w.runStep(t, *next.Step)
			w.Journal.End(membership.Done, "", "m1", now)
		case next.Until.IsZero():
			t.Fatalf("it waits for good: %s", next)
		default:
			now = next.Until
		}
	}
	t.Fatal("it never rests")
}

func (w *world) runStep(t *rapid.T, s membership.Step) {
	n := w.node(s.NodeID)
	switch s.Kind {
	case membership.Demote, membership.Retire:
		n.Manager, n.Voter, n.Reachable = false, false, false
	case membership.Promote:
		n.Manager, n.Voter = true, true
		defer func() { n.Reachable = true }()
	case membership.Confirm:
		delete(n.Labels, "role")
	case membership.Remove:
		*n = membership.Node{}
	}
	if 2*w.reachable() <= len(w.Voters()) {
		t.Fatalf("%s: %d of %d voters are left", s.Text, w.reachable(), len(w.Voters()))
	}
}

func (w *world) reachable() int {
	return len(slices.DeleteFunc(w.Voters(), func(n membership.Node) bool { return !n.Reachable }))
}
