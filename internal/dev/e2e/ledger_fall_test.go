package e2e

import (
	"cmp"
	"slices"
)

// fall is a way in which managers die under load. Of names the survivor, whose
// log has to hold all that was acknowledged. Up says that it still runs.
type fall struct {
	name string
	of   func(r *ledgerRun, leader string) (survivor string)
	up   bool
}

// The leader first comes once in these: the others then take up to 20 s for an
// election.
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

// followers kills both followers. The leader has written all that it
// acknowledged; if another was elected at that very moment, its log is ahead.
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

// row kills one, waits for a write that began after it, and kills another. The
// one that is left was needed for that write, and had to have all before it.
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

// all kills all three, and one disk is lost. Two of three are a majority: the
// log that is ahead in it has all that was acknowledged.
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

// ahead is the one of them whose last entry has the highest term and index.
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
