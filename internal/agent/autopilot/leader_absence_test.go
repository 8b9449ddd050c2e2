package autopilot

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

func TestAbsence(t *testing.T) {
	voters := func(reachable bool) (all []membership.Node) {
		for _, id := range []string{"m1", "m2", "m3"} {
			all = append(all, membership.Node{Host: membership.Host{ID: id}, Reachable: reachable})
		}
		return all
	}
	for name, c := range map[string]struct {
		then func(*absence)
		want time.Duration
	}{
		"it stays unreachable":    {func(a *absence) { a.setVoters("m1", voters(false)) }, 2 * time.Minute},
		"it answers once":         {func(a *absence) { a.record(time.Now(), nil) }, 0},
		"the leader reaches it":   {func(a *absence) { a.setVoters("m1", voters(true)) }, time.Nanosecond},
		"the observer is cut off": {func(a *absence) { a.record(time.Now(), []string{"m2", "m3"}) }, time.Nanosecond},
		"the observer is frozen":  {func(*absence) { time.Sleep(time.Hour) }, time.Nanosecond},
		"the observer has thawed": {func(a *absence) { time.Sleep(time.Hour); a.record(time.Now(), []string{"m3"}) }, time.Nanosecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := &absence{}
			a.setVoters("m1", voters(true))
			for range 2 * time.Minute / probeInterval {
				a.record(time.Now(), []string{"m3"})
				time.Sleep(probeInterval)
			}
			c.then(a)
			if got := a.unreachableFor("m3"); got != c.want {
				t.Errorf("%s: unreachable for %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestOneFailedProbeIsNoAbsence(t *testing.T) {
	a := &absence{}
	v := membership.View{Nodes: []membership.Node{{Host: membership.Host{ID: "m2"}}, {Host: membership.Host{ID: "m3"}}}}
	a.setVoters("m1", v.Nodes)
	for _, id := range []string{"m2", "m3", "m3"} {
		a.record(time.Now(), []string{id})
	}
	a.assess(&v)
	if v.Nodes[0].LastAbsent != 0 || v.Nodes[1].LastAbsent == 0 {
		t.Errorf("want only m3 to count as absent: %+v", v.Nodes)
	}
}
