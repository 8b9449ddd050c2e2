package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// ledger records what the shippers of a swarm have reported as shipped.
type ledger struct {
	shipped   map[*state]promise
	timelines map[string]bool
	shippedTo sync.Map             // the timelines of its deltas, including those that a shipper left between two observations
	since     uint64               // the index of that snapshot; a position before it promises the snapshot
	unnoticed bool                 // see noteTimeline
	bases     []*snapshot.Manifest // the last snapshot of a shipper, and the scheduled ones since
}

type promise struct {
	timeline string
	since    time.Time
	// manager is false while the only snapshots are those of a demoted manager.
	manager bool
}

// observe records the positions of the active shippers. Each position is a promise: a state that must
// be restorable. So is every state since the previous position, unless the shipper needed a snapshot.
func (w *world) observe() {
	for _, s := range w.swarms {
		for _, h := range s.where(func(h *host) bool { return h.agent != nil }) {
			store, seen := h.agent.Status().Stores[0], h.agent.seen
			h.agent.seen = nil
			if store.Position == nil || !store.Active || w.damaged {
				continue
			}
			s.noteTimeline(store.Timeline)
			at := s.states[position{store.Position.Last.Index, store.Position.Last.Term}]
			if at == nil || !s.head.has(at) {
				continue
			}
			h.agent.seen = at
			for s.promise(at, store.Timeline); seen != nil && at.index > seen.index; at = at.parent {
				s.promise(at, store.Timeline)
			}
		}
	}
}

func (s *swarm) promise(at *state, timeline string) {
	if old, ok := s.shipped[at]; at.of == s && at.index >= s.since && (!ok || old.timeline != timeline) {
		s.shipped[at] = promise{timeline, time.Now(), slices.ContainsFunc(s.bases, func(m *snapshot.Manifest) bool {
			return m.Contents.Index <= at.index && at.isManager(m.Contents.NodeID) && m.TimelineID() == timeline
		})}
	}
}

func (w *world) owes(at *state) bool {
	_, ok := at.of.shipped[at]
	return ok && time.Since(at.at) < keep-w.skew && !w.shared(at)
}

// shared reports whether another history has written to the timeline of a state, after their fork
// and for a reason that docs/timelines.md lists as a limit.
func (w *world) shared(at *state) bool {
	timeline := at.of.shipped[at].timeline
	return slices.ContainsFunc(w.swarms, func(s *swarm) bool {
		return s != at.of && s.timelines[timeline] && !s.head.has(at) && (s.unnoticed || at.of.unnoticed)
	})
}

// noteTimeline records that a swarm stores objects in a timeline. swarmdr must detect a manual fork,
// unless the store has at most one entry that the fork lacks.
func (s *swarm) noteTimeline(id string) {
	if s.timelines[id] {
		return
	}
	joins, lacks := false, 0
	for _, other := range s.swarms {
		joins = joins || other.timelines[id]
		for at, promise := range other.shipped {
			if promise.timeline == id && !s.head.has(at) && time.Since(at.at) < keep {
				lacks++
			}
		}
	}
	s.timelines[id], s.unnoticed = true, s.unnoticed || joins && s.byHand && lacks <= 1 && !s.showsForce()
}

// showsForce reports whether the log still has the removals of --force-new-cluster.
func (s *swarm) showsForce() bool { return s.forced > s.hosts[0].compacted }

// promised returns the shipped states within keep, oldest first.
func (w *world) promised() (all []*state) {
	for _, s := range w.swarms {
		first := len(all)
		for at := s.head; at.of == s; at = at.parent {
			if w.owes(at) {
				all = slices.Insert(all, first, at)
			}
		}
	}
	return all
}

// tally counts the restores of all seeds. The oracle allows a refusal in many situations, so it would otherwise accept a
// product that refuses in all of them.
type tally struct{ restores, refusals int }

func (t *tally) add(err error) {
	t.restores++
	if err != nil {
		t.refusals++
	}
}

// restored is the result of a restore.
type restored struct {
	*pitr.Opened
	index   uint64
	content string
}

func (r restored) is(s *state) bool { return r.index == s.index && r.content == s.content() }

func (r restored) String() string {
	return fmt.Sprintf("index %d of timeline %s from %s, with the warnings %q", r.index, r.Manifest.TimelineID(), r.Manifest.Name, r.Warnings())
}

// restore does what `recover --snapshot latest` does.
func (w *world) restore(at delta.PointInTime, timeline string) (r restored, err error) {
	ctx := w.Context()
	defer func() { w.tally.add(err) }()
	found, err := delta.FindPoint(ctx, w.store, snapshot.Latest, at, snapshot.FindOptions{Timeline: timeline, Now: time.Now()})
	if err != nil {
		return r, err
	}
	m, _, err := snapshot.Load(ctx, w.store, found.Name, nil)
	if err != nil {
		return r, err
	}
	reader := pitr.Reader{Store: w.store, Identities: w.identities, ScratchDir: w.root, Key: w.keyOf}
	if r.Opened, err = reader.OpenDirectory(ctx, pitr.Target{Snapshot: m, Latest: true, At: at}); err != nil {
		return r, err
	}
	dir, err := snapshot.VerifyDir(r.Opened, r.Key)
	w.must(err)
	r.index = dir.State.Index
	if r.Replayed != nil {
		r.index = r.Replayed.Index // one more entry may set the unlock key
	}
	r.content = contentOf(dir.State)
	w.say("restore at %s in timeline %q: %s", at, timeline, r)
	return r, nil
}

func (w *world) keyOf(m *snapshot.Manifest) (unlock.Key, error) {
	if kek, ok := w.keys.Load(m.Contents.KeyFingerprint); ok {
		return unlock.NewKey(kek.([]byte))
	}
	return unlock.Key{}, nil
}

// contentOf is state.content for a restored state.
func contentOf(s *raftlog.State) string {
	var objects []string
	var voters []uint64
	for _, o := range s.Objects() {
		if o.Kind != raftlog.KindCluster {
			objects = append(objects, fmt.Sprint(o.ID, "@", o.Version()))
		}
	}
	for _, m := range s.Members {
		voters = append(voters, m.RaftID)
	}
	slices.Sort(objects)
	slices.Sort(voters)
	return fmt.Sprint(objects, voters)
}

// checkShipped restores the newest promise of the real swarm, while faults last.
func (w *world) checkShipped() {
	all := slices.DeleteFunc(w.promised(), func(at *state) bool { return at.of != w.real })
	if len(all) > 0 {
		at := all[len(all)-1]
		w.checkIndex(at, w.real.shipped[at].timeline).Close()
	}
}

// checkPoints restores promised states in each way that an operator can name them.
func (w *world) checkPoints() {
	all := w.promised()
	for i := 0; i < 3 && len(all) > 0; i++ {
		at := pick(w, all...)
		if i == 0 && w.oneIn(2) {
			at = all[0] // the oldest state is most at risk from expiry
		} else if w.oneIn(4) && w.owes(at.of.head) {
			at = at.of.head // a quiet period follows
		}
		timeline := pick(w, "", "", at.of.shipped[at].timeline)
		if w.oneIn(3) {
			if r := w.checkIndex(at, timeline); r.Opened != nil {
				r.Close()
			}
		} else {
			w.checkTime(at, timeline)
		}
	}
}

// checkIndex returns nothing only for an index that is ambiguous.
func (w *world) checkIndex(at *state, timeline string) restored {
	r, err := w.restore(delta.PointInTime{Index: at.index}, timeline)
	switch {
	case errors.Is(err, delta.ErrSeveralTimelines) && timeline == "" && w.repeats(at):
	case err != nil:
		w.Fatalf("NOT RESTORED by index: %s in timeline %q: %v", at, timeline, err)
	case !r.is(at):
		w.Fatalf("WRONG STATE by index: %s in timeline %q gives %s", at, timeline, r)
	default:
		w.checkManager(at, r)
	}
	return r
}

// repeats reports whether another history has the index too. After a fork by hand, the store may
// not show that it is the same entry. The same holds for a recovery whose fork is unknown.
func (w *world) repeats(at *state) bool {
	return slices.ContainsFunc(w.swarms, func(s *swarm) bool {
		for p, other := range s.states {
			if s != at.of && p.index == at.index && (other != at || s.byHand || s.unknownFork) {
				return true
			}
		}
		return s.split() && s.head.index >= at.index
	})
}

func (s *swarm) sharesTimeline(other *swarm) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(s.timelines)), func(id string) bool { return other.timelines[id] })
}

// split reports whether a history has several timelines.
func (s *swarm) split() bool {
	all := maps.Clone(s.timelines)
	for id := range s.shippedTo.Range {
		all[id.(string)] = true
	}
	return len(all) > 1
}

func (w *world) checkManager(at *state, r restored) {
	if at.of.shipped[at].manager && !at.isManager(r.Manifest.Contents.NodeID) {
		w.Fatalf("NO MANAGER: %s gives %s", at, r)
	}
}

// checkTime restores a time at which a state was the current one.
func (w *world) checkTime(at *state, timeline string) {
	s := at.of
	end := w.succeeded(s)
	if next := s.head.ancestor(at.index + 1); next != at {
		end = next.at
	}
	if !end.After(at.at) {
		return
	}
	t := at.at.Add(time.Duration(w.Int64N(int64(end.Sub(at.at)))))
	if !s.promisedAround(t, at) {
		return
	}
	r, err := w.restore(delta.PointInTime{Time: t}, timeline)
	live := []*swarm{s}
	if timeline == "" {
		live = w.liveAt(t)
	}
	if errors.Is(err, delta.ErrSeveralTimelines) && timeline == "" && (len(live) > 1 || w.ambiguousAt(t, at)) {
		return
	}
	if err != nil {
		w.Fatalf("NOT RESTORED by time: %s at %s in timeline %q: %v", at, clock(t), timeline, err)
	}
	defer r.Close()
	for _, other := range w.swarms {
		for _, candidate := range other.states {
			// A recovery keeps the uncommitted entries of a survivor, and the entries that it adds
			// have no timestamp.
			continues := !other.clone && s.head == at && s.mayHaveHad(candidate, t) && other.born.After(s.born)
			if r.is(candidate) && other.mayHaveHad(candidate, t) && (continues || slices.Contains(live, other)) {
				w.checkManager(candidate, r)
				return
			}
		}
	}
	w.Fatalf("WRONG STATE by time: %s at %s in timeline %q gives %s", at, clock(t), timeline, r)
}

// ambiguousAt reports whether the store cannot show which swarm a time means, although only one was live.
func (w *world) ambiguousAt(t time.Time, at *state) bool {
	isAfterEnd := func(s *swarm) bool { return t.Add(w.skew).After(s.head.lastWrite()) && s.hasRival() }
	// A fork by hand seems to begin with the first write that its parent had not stored.
	storedFirst := func(c *swarm) bool {
		return c.byHand && c.head.has(at) && at.of.shipped[at].since.After(c.born) && c != at.of
	}
	return at.of.split() || isAfterEnd(w.real) || !at.of.clone && isAfterEnd(at.of) || slices.ContainsFunc(w.swarms, storedFirst)
}

// succeeded returns when a swarm was replaced, or now.
func (w *world) succeeded(s *swarm) time.Time {
	if s.clone && !s.live() {
		return s.died
	}
	for _, next := range w.swarms[slices.Index(w.swarms, s)+1:] {
		if !s.clone && !next.clone {
			return next.born
		}
	}
	return time.Now()
}

// promisedAround reports whether all states that a time can mean are promised, and the next one.
func (s *swarm) promisedAround(t time.Time, at *state) bool {
	for other, after := s.head, (*state)(nil); other.parent != nil; other, after = other.parent, other {
		for _, needed := range []*state{other, after} {
			if needed != nil && s.mayHaveHad(other, t) && (s.shipped[needed].timeline != s.shipped[at].timeline || s.shared(needed)) {
				return false
			}
		}
	}
	return t.Sub(s.born) > s.skew
}

// liveAt returns the swarms that ran, or were the last real one, within the error of the clocks.
func (w *world) liveAt(t time.Time) []*swarm {
	return slices.DeleteFunc(slices.Clone(w.swarms), func(s *swarm) bool {
		return t.Add(w.skew).Before(s.born) || t.Add(-w.skew).After(w.succeeded(s))
	})
}

// mayHaveHad reports whether a state fits a time. Only entries with a timestamp count, and only
// within the error of the clocks. The state may end with entries that were never committed.
func (s *swarm) mayHaveHad(at *state, t time.Time) bool {
	for lacks := s.head; !at.has(lacks) && lacks.parent != nil; lacks = lacks.parent {
		if lacks.timed && !lacks.at.After(t.Add(-s.skew)) {
			return false
		}
	}
	return !at.lastWrite().After(t.Add(s.skew))
}

// checkLatest requires that shipping has caught up, and that latest is the real swarm.
func (w *world) checkLatest() {
	s := w.real
	if slices.ContainsFunc(w.swarms, func(c *swarm) bool { return c.clone && (c.unnoticed || s.unnoticed && c.sharesTimeline(s)) }) {
		return // a limit, see docs/timelines.md
	}
	for try := 0; try < 3 && time.Since(s.head.at) < 3*time.Second; try++ { // a shipper has just shown its timeline to be live
		w.pass(5*time.Second, false)
	}
	promise, ok := s.shipped[s.head]
	if !ok && s.head.of == s {
		w.Fatalf("NOT SHIPPED after the faults have ended: %s", s.head)
	}
	r, err := w.restore(delta.PointInTime{}, "")
	if errors.Is(err, delta.ErrSeveralTimelines) && s.hasRival() {
		r, err = w.restore(delta.PointInTime{}, promise.timeline)
	}
	if err != nil {
		w.Fatalf("NOT RESTORED: latest, which is %s: %v", s.head, err)
	}
	defer r.Close()
	if !r.is(s.head) || !s.head.isManager(r.Manifest.Contents.NodeID) {
		w.Fatalf("WRONG LATEST: %s gives %s", s.head, r)
	}
}

// hasRival reports whether another timeline may make "latest" ambiguous while s is the real swarm.
func (s *swarm) hasRival() bool { return slices.ContainsFunc(s.swarms, s.isRival) }

// isRival requires that a clone has run beside the real swarm s. The clone must also have outlived s, or
// not be known to derive from s, or not be followed by a write of s, or have begun at an election of s.
func (s *swarm) isRival(c *swarm) bool {
	if c == s { // compaction can remove the evidence that two timelines are one history
		return c.split() && (c.byHand || s.autolock || s.compactAfter < 100)
	}
	if !c.clone || c.born.After(s.succeeded(s)) || !c.live() && !s.unnoticed && c.died.Add(2*s.skew).Before(s.born) {
		return false
	}
	return c.live() || c.parent != s || c.unknownFork || !s.head.lastWrite().After(c.died.Add(2*s.skew)) || s.electsAtStartOf(c)
}

// electsAtStartOf reports whether s had an election between its last upload before a clone began, and its
// first upload after the clone's first snapshot. The store cannot distinguish that from an outage of s.
func (s *swarm) electsAtStartOf(c *swarm) bool {
	if len(c.bases) == 0 { // objects were deleted, which may have shown that s went on
		return true
	}
	var term uint64
	end := time.Now()
	for at, p := range s.shipped {
		if p.since.Before(c.born.Add(-2 * s.skew)) {
			term = max(term, at.term)
		}
		if at.timed && at.at.After(c.bases[0].Created.Add(2*s.skew)) && p.since.Before(end) {
			end = p.since
		}
	}
	at := s.head
	for at.at.After(end) {
		at = at.parent
	}
	return at.term > term
}
