package e2e

import (
	"cmp"
	"slices"
)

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
		return r.row(r.oneOf(r.others(leader)), func() string { return leader })
	}, true},
	{"all in a row", (*ledgerRun).all, false},
	{"a follower, then the other", func(r *ledgerRun, leader string) string {
		first := r.oneOf(r.others(leader))
		return r.row(first, func() string { return without(r.others(leader), first)[0] })
	}, true},
	{"the leader, then another", func(r *ledgerRun, leader string) string {
		return r.row(leader, func() string { return r.oneOf(r.others(leader)) })
	}, true},
	{"all in a row", (*ledgerRun).all, false},
}

// followers kills both followers. The leader has written everything that it acknowledged. If a new
// leader was elected just then, that leader's log is ahead.
func (r *ledgerRun) followers(leader string) string {
	r.Helper()
	r.kill(r.others(leader)...)
	best := r.ahead("m1", "m2", "m3")
	if best != leader {
		r.kill(leader)
		r.start(best)
	}
	return best
}

// row kills a manager, waits for a write that began afterwards, and kills a second manager. That write
// needed the survivor, which therefore has all earlier writes.
func (r *ledgerRun) row(first string, second func() string) string {
	r.Helper()
	before := r.writes()
	r.kill(first)
	r.acknowledged(max(before, r.writes()), len(ledgerKinds)+1)
	r.pause(300)
	then := second()
	r.kill(then)
	return without(r.others(first), then)[0]
}

// all kills all three managers and loses one disk. The other two are a majority, so the more recent of
// their logs has all acknowledged writes.
func (r *ledgerRun) all(string) string {
	r.Helper()
	left := []string{"m1", "m2", "m3"}
	for _, i := range r.rand.Perm(3) {
		r.kill(left[i])
		r.pause(150)
	}
	lost := r.oneOf(left)
	r.lose([]string{lost})
	return r.ahead(without(left, lost)...)
}

// logEnd is where a log ends.
type logEnd struct{ Term, Index uint64 }

func (e logEnd) compare(other logEnd) int {
	return cmp.Or(cmp.Compare(e.Term, other.Term), cmp.Compare(e.Index, other.Index))
}

// ahead returns the manager whose last entry has the highest term and index.
func (f *fixture) ahead(names ...string) string {
	f.Helper()
	ends := map[string]logEnd{}
	for _, name := range names {
		end := logEnd{}
		f.decode(f.on(name, "log", "state", "-o", "json"), &end)
		ends[name] = end
	}
	return slices.MaxFunc(names, func(a, b string) int { return ends[a].compare(ends[b]) })
}
