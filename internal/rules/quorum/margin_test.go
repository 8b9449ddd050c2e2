package quorum_test

import (
	"fmt"
	"math/bits"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// world is the actual state of a swarm. Its first manager is the leader.
type world struct {
	dead  []bool
	mute  [][]bool // mute[a][b]: a cannot connect to b
	agent []bool
}

func newWorld(n int) world {
	w := world{dead: make([]bool, n), agent: slices.Repeat([]bool{true}, n)}
	for range n {
		w.mute = append(w.mute, make([]bool, n))
	}
	return w
}

func drawWorld(t *rapid.T, n int) world {
	w, index := newWorld(n), rapid.IntRange(0, n-1)
	for range rapid.IntRange(0, 2*n).Draw(t, "broken links") {
		a, b := index.Draw(t, "from"), index.Draw(t, "to")
		w.mute[a][b] = a != b
	}
	for _, i := range rapid.SliceOfN(index, 0, 2).Draw(t, "dead") {
		w.dead[i] = i > 0
	}
	return w
}

func (w world) view() quorum.View {
	v := quorum.View{LeaderKnown: true}
	for a, dead := range w.dead {
		m := quorum.Voter{ID: fmt.Sprint(a), Reach: quorum.Reachable, Leader: a == 0, Zone: fmt.Sprint(a % 3)}
		if w.mute[a][0] {
			m.State = "down"
		}
		if dead {
			m.Reach = quorum.Unreachable
		} else if w.agent[a] {
			m.Facts = &quorum.Facts{Sees: map[string]quorum.Reach{}}
			for b, mute := range w.mute[a] {
				m.Facts.Sees[fmt.Sprint(b)] = map[bool]quorum.Reach{false: quorum.Reachable, true: quorum.Unreachable}[mute]
			}
		}
		v.Voters = append(v.Voters, m)
	}
	return v
}

// survives holds an election for every manager that is left.
func (w world) survives(lost uint) bool {
	gone := func(i int) bool { return w.dead[i] || lost&(1<<i) != 0 }
	for a := range w.dead {
		votes := 0
		for b := range w.dead {
			if !gone(a) && !gone(b) && !w.mute[a][b] && !w.mute[b][a] {
				votes++
			}
		}
		if outvotes(votes, len(w.dead)) {
			return true
		}
	}
	return false
}

// margin tries every loss.
func (w world) margin() int {
	margin := len(w.dead)
	for lost := range uint(1) << len(w.dead) {
		if size := bits.OnesCount(lost); size <= margin && !w.survives(lost) {
			margin = size - 1
		}
	}
	return max(margin, 0)
}

func TestMarginAgainstEveryLoss(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t, rapid.IntRange(2, 9).Draw(t, "voters"))
		d := quorum.Judge(w.view())
		if want := w.margin(); d.MayFail != want {
			t.Fatalf("the margin is %d:\n%s", want, d.Describe())
		}
		zones := map[string]uint{}
		for i, m := range d.View.Voters {
			zones[m.Zone] |= 1 << i
			if safe, reason := d.SafeToStop(m.ID); safe != (!w.dead[i] && w.survives(1<<i)) {
				t.Fatalf("stop %s: %v, %s", m.ID, safe, reason)
			}
		}
		for _, z := range d.Zones() {
			if z.HoldsNow != w.survives(zones[z.Name]) {
				t.Fatalf("%+v", z)
			}
		}
	})
}

// The margin may be too small, but never too large, if there are too many managers for the
// search, or if those that cannot connect to the leader have no agent.
func TestMarginIsNeverTooLarge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t, rapid.SampledFrom([]int{3, 4, 5, 6, 7, 9, 17}).Draw(t, "voters"))
		for i := range w.agent {
			w.agent[i] = !w.mute[i][0]
		}
		if d, want := quorum.Judge(w.view()), w.margin(); d.MayFail > want {
			t.Fatalf("the margin is %d:\n%s", want, d.Describe())
		}
	})
}

func TestMarginOfManyManagers(t *testing.T) {
	w := newWorld(501)
	for b := range 500 {
		w.mute[500][b] = true
	}
	v, begin := w.view(), time.Now()
	if d := quorum.Judge(v); d.MayFail != 249 || time.Since(begin) > 20*time.Second {
		t.Errorf("after %s: %s", time.Since(begin), d.Sentence())
	}
}

func TestAutopilotFindingsOfOtherManagers(t *testing.T) {
	found := func(text string) []quorum.Finding {
		return []quorum.Finding{{Code: quorum.CodeAutopilot, Status: quorum.StatusWarning, Text: text}}
	}
	for _, c := range []struct {
		name                  string
		own, follower, leader []quorum.Finding
		want                  []string
	}{
		{"the leader's, sanitized", nil, found("for 3m"), found("for 4m\x1b"), []string{sanitize.Text("for 4m\x1b")}},
		{"a follower's", nil, found("for 3m"), nil, []string{"for 3m"}},
		{"its own", found("for 2m"), found("for 3m"), found("for 4m"), []string{"for 2m"}},
		{"its own has none", []quorum.Finding{}, found("for 3m"), nil, nil},
	} {
		v := newWorld(3).view()
		v.Voters[0], v.Voters[1] = v.Voters[1], v.Voters[0]
		v.Autopilot, v.Voters[0].Facts.Autopilot = c.own, c.follower
		v.Voters[1].Facts, v.Voters[1].PeerFacts = nil, &quorum.Facts{Autopilot: c.leader}
		if got := quorum.Judge(v).Warnings; !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
