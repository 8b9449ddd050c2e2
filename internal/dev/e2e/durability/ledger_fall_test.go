package durability_test

import "github.com/swarmdr/swarmdr/internal/dev/e2e"

// fall is a way in which managers fail under load. The function of returns the survivor, whose log
// must contain all acknowledged writes. If up is set, the survivor is still running.
type fall struct {
	name string
	of   func(r *ledgerRun, leader string) (survivor string)
	up   bool
}

// Only one entry kills the leader first, because the election then takes up to 20 s.
var falls = []fall{
	{"both followers at once", (*ledgerRun).followers, true},
	{"all in a row", (*ledgerRun).all, false},
	{"a follower, then the leader", func(r *ledgerRun, leader string) string {
		return r.row(r.oneOf(r.Others(leader)), func() string { return leader })
	}, true},
	{"all in a row", (*ledgerRun).all, false},
	{"a follower, then the other", func(r *ledgerRun, leader string) string {
		first := r.oneOf(r.Others(leader))
		return r.row(first, func() string { return e2e.Without(r.Others(leader), first)[0] })
	}, true},
	{"the leader, then another", func(r *ledgerRun, leader string) string {
		return r.row(leader, func() string { return r.oneOf(r.Others(leader)) })
	}, true},
	{"all in a row", (*ledgerRun).all, false},
}

// followers kills both followers. The leader has written everything that it acknowledged. If a new
// leader was elected just then, that leader's log is ahead.
func (r *ledgerRun) followers(leader string) string {
	r.Helper()
	r.Kill(r.Others(leader)...)
	best := r.Ahead("m1", "m2", "m3")
	if best != leader {
		r.Kill(leader)
		r.Start(best)
	}
	return best
}

// row kills a manager, waits for a write that began afterwards, and kills a second manager. That write
// needed the survivor, which therefore has all earlier writes.
func (r *ledgerRun) row(first string, second func() string) string {
	r.Helper()
	before := r.writes()
	r.Kill(first)
	r.acknowledged(max(before, r.writes()), len(ledgerKinds)+1)
	r.pause(300)
	then := second()
	r.Kill(then)
	return e2e.Without(r.Others(first), then)[0]
}

// all kills all three managers and loses one disk. The other two are a majority, so the more recent of
// their logs has all acknowledged writes.
func (r *ledgerRun) all(string) string {
	r.Helper()
	left := []string{"m1", "m2", "m3"}
	for _, i := range r.rand.Perm(3) {
		r.Kill(left[i])
		r.pause(150)
	}
	lost := r.oneOf(left)
	r.Lose([]string{lost})
	return r.Ahead(e2e.Without(left, lost)...)
}
