package delta

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// maxSilence is how long any running swarm may store nothing. Rare backups allow a longer time.
const maxSilence = 30 * time.Minute

// activity is what one snapshot or delta shows of its swarm.
type activity struct {
	// The swarm was running at the time written, and had reached the term by the time made. The two differ
	// if a manager stores old entries after an outage.
	written, made time.Time
	stored        time.Time // by the store's clock, or zero
	term          uint64
	restarts      uint64 // the elections that the backup itself causes
	node          string // of a snapshot
}

func snapshotActivity(m *snapshot.Manifest, e snapshot.Entry) activity {
	a := activity{made: m.Created, term: m.Contents.Term, node: m.Name.Node()}
	if !e.Protected { // otherwise it is the time of the marker
		a.stored = e.Modified
	}
	switch {
	case m.Mode == snapshot.Cold && m.Contents.Voters == 1:
		a.written = m.Created
		a.restarts = 1
	case m.Committed != nil:
		a.written = m.Committed.Written
	case !m.Unmarked:
		a.written = m.Created
	}
	return a
}

func deltaActivity(d Stored) activity {
	return activity{written: d.Until, made: later(d.Until, d.Modified), stored: d.Modified, term: d.Leadership}
}

// RanAt reports whether the store shows that the swarm went on through a time: it has an earlier
// and a later object without an election between them, and it got the later object without an
// unusual delay. A swarm that was down has an election, and a swarm that was isolated has a delay.
//
// False can also mean that the store has too little evidence. ReadHistory collects the evidence for the
// start of each timeline that was live within RivalPeriod. For other times, RanAt relies on t.Snapshots.
func (t *Timeline) RanAt(at time.Time) bool {
	var term uint64
	for _, a := range t.activity {
		if !a.made.After(at) {
			term = max(term, a.term+a.restarts)
		}
	}
	deadline := later(at.Add(maxSilence), t.backupOverdue(at))
	return term > 0 && slices.ContainsFunc(t.activity, func(a activity) bool {
		return a.written.After(at) && a.term <= term && !later(a.made, a.stored).After(deadline)
	})
}

// backupOverdue returns when the first backup after a time was overdue, judging by the earlier backups.
func (t *Timeline) backupOverdue(at time.Time) (overdue time.Time) {
	previous := map[string]time.Time{}
	for _, a := range slices.SortedFunc(slices.Values(t.activity), func(a, b activity) int { return a.made.Compare(b.made) }) {
		if a.node == "" || a.made.After(at) {
			continue
		}
		if before, ok := previous[a.node]; ok && a.made.Sub(before) > maxSilence/2 { // shorter ones may be extra backups
			overdue = a.made.Add(a.made.Sub(before) * 3 / 2)
		}
		previous[a.node] = a.made
	}
	return overdue
}

// readActivity reads the objects that each timeline has stored around the start of a rival.
func (h *History) readActivity(ctx context.Context, o HistoryOptions, entries []snapshot.Entry) error {
	for i, t := range h.Timelines {
		for _, rival := range h.Timelines[i+1:] {
			if !t.Until.After(rival.Started) || t.Until.Sub(rival.Until).Abs() > RivalPeriod {
				continue
			}
			near := entriesAround(entries, rival.Started)
			manifests, err := o.load(ctx, h.store, near)
			if err != nil {
				return err
			}
			manifests = slices.DeleteFunc(manifests, func(m *snapshot.Manifest) bool { return m.TimelineID() != t.ID })
			t.addActivity(manifests, near)
			var from uint64
			for _, m := range manifests {
				if m.Created.Before(rival.Started) {
					from = m.Contents.Commit
				}
			}
			if err := t.addDeltasAround(ctx, h.store, o.Trusted, from, rival); err != nil {
				return err
			}
		}
	}
	return nil
}

// entriesAround returns the snapshots that are nearest to a time, oldest first.
func entriesAround(entries []snapshot.Entry, at time.Time) []snapshot.Entry {
	const eachSide = 16
	entries = slices.DeleteFunc(slices.Clone(entries), func(e snapshot.Entry) bool { return !e.Manifest || e.Bad })
	slices.SortFunc(entries, func(a, b snapshot.Entry) int { return byNameTime(a.Name, b.Name) })
	i, _ := slices.BinarySearchFunc(entries, at, func(e snapshot.Entry, at time.Time) int { return e.Name.Time().Compare(at) })
	return entries[max(i-eachSide, 0):min(i+eachSide, len(entries))]
}

func (t *Timeline) addActivity(manifests []*snapshot.Manifest, entries []snapshot.Entry) {
	listed := make(map[snapshot.Name]snapshot.Entry, len(entries))
	for _, e := range entries {
		listed[e.Name] = e
	}
	for _, m := range manifests {
		t.activity = append(t.activity, snapshotActivity(m, listed[m.Name]))
	}
}

// addDeltasAround adds the last delta before the start of a rival and the first one after it, if they are trusted.
func (t *Timeline) addDeltasAround(ctx context.Context, s snapshot.Store, trusted []string, from uint64, rival *Timeline) error {
	all, err := listRange(ctx, s, LogOf(t.Newest()), from, PointInTime{Time: rival.begin()})
	if err != nil {
		return err
	}
	slices.SortStableFunc(all, func(a, b Stored) int {
		return cmp.Or(cmp.Compare(a.Leadership, b.Leadership), a.Modified.Compare(b.Modified))
	})
	nearest := map[Stored]bool{}
	for _, at := range []time.Time{rival.Started, rival.begin()} {
		if i := slices.IndexFunc(all, func(d Stored) bool { return d.Until.After(at) }); i >= 0 {
			nearest[all[i]] = true
		}
		for _, d := range slices.Backward(all) {
			if !deltaActivity(d).made.After(at) {
				nearest[d] = true
				break
			}
		}
	}
	for _, d := range slices.DeleteFunc(all, func(d Stored) bool { return !nearest[d] }) {
		_, err := loadHeader(ctx, s, d.Name, trusted)
		if errors.Is(err, snapshot.ErrStore) {
			return err
		}
		if err == nil {
			t.activity = append(t.activity, deltaActivity(d))
		}
	}
	return nil
}
