package delta

import (
	"cmp"
	"slices"
	"time"
)

// Unended returns the timelines that may still be live. A timeline has ended if it has had no write
// since another timeline began, or since the breaks were accepted for another timeline, or during
// another timeline's last RivalPeriod. An acceptance counts as a write. A timeline has also ended if
// another timeline includes all its entries.
func (h *History) Unended() []*Timeline {
	distinct := h.filter(func(t *Timeline) bool { return !h.isIncluded(t) })
	var rest []*Timeline
	for i, t := range distinct {
		if !slices.ContainsFunc(distinct[i+1:], func(newer *Timeline) bool { return !t.lastSeen().After(newer.Follows) }) {
			rest = append(rest, t)
		}
	}
	var accepted, end time.Time
	for _, t := range rest {
		accepted = later(accepted, t.accepted)
		end = later(end, t.lastSeen())
	}
	return slices.DeleteFunc(rest, func(t *Timeline) bool {
		return t.lastSeen().Before(accepted) || end.Sub(t.lastSeen()) > RivalPeriod
	})
}

func (t *Timeline) lastSeen() time.Time { return later(t.Until, t.accepted) }

// isIncluded is true for only one of two timelines that include each other.
func (h *History) isIncluded(t *Timeline) bool {
	return slices.ContainsFunc(h.Timelines, func(other *Timeline) bool {
		last, ok := other.includes[t.ID]
		return ok && last >= t.Last && cmp.Or(cmp.Compare(other.Last, t.Last), byCreation(other.Newest(), t.Newest())) > 0
	})
}

// Latest returns the timeline that a recovery uses by default, or nil if there is none.
//
// If several timelines have not ended, the latest must win over each of the others. It wins if it was
// accepted last, or if the other timeline is a rehearsal that it has outlived. Without such a timeline
// the error is ErrSeveralTimelines.
func (h *History) Latest() (*Timeline, error) {
	live := h.Unended()
	if len(live) == 0 {
		return nil, nil
	}
	for _, t := range live {
		if !slices.ContainsFunc(live, func(other *Timeline) bool { return other != t && !h.wins(t, other) }) {
			return t, nil
		}
	}
	return nil, several("the latest", live)
}

func (h *History) wins(t, other *Timeline) bool {
	if t.isAcceptedOver(other) {
		// Markers are not signed, so a marker alone must not put an abandoned timeline before a running one.
		return t.Until.After(other.Follows)
	}
	// Neither clock is reliable alone: the managers' clocks differ, and an upload can be late.
	hasLastWrite := t.Until.After(other.Until) && !t.modified.Before(other.modified)
	return hasLastWrite && h.isCopy(other, t) && !h.replaces(other, t)
}

// isAcceptedOver reports whether an operator's last choice between two timelines was t.
func (t *Timeline) isAcceptedOver(other *Timeline) bool {
	return t.accepted.After(later(other.accepted, other.Started))
}

// replaces reports whether t, or a timeline that led to it, may have taken the place of old: it was
// accepted, or it is a recovery that began while old was silent.
func (h *History) replaces(t, old *Timeline) bool {
	shared := h.ancestry(old)
	return t.isAcceptedOver(old) || slices.ContainsFunc(h.ancestry(t), func(fork *Timeline) bool {
		if slices.Contains(shared, fork) || old.isAcceptedOver(fork) {
			return false
		}
		isLaterRecovery := fork.Cause != "" && fork.Cause != CauseEmptyLog && fork.Started.After(old.Started)
		wentOn := old.RanAt(fork.Started) && old.RanAt(fork.begin())
		return fork.isAcceptedOver(old) || (isLaterRecovery && !wentOn)
	})
}

// isCopy reports whether t is known to have been made from the swarm of another timeline. Being
// the younger one is not enough: the real swarm may be recovered while a rehearsal runs.
func (h *History) isCopy(t, of *Timeline) bool {
	switch {
	case of.Cause == CauseEmptyLog, t.Original && t.Parent == of.ID:
		return false
	case t.Cause == CauseEmptyLog, of.Original && of.Parent == t.ID:
		return true
	case t.Cause == "" && t.Newest().Contents.Voters > 1: // t may be the real swarm, whose copy was stored first
		return false
	}
	return slices.Contains(h.ancestry(t), of)
}

// ancestry returns t and its known ancestors.
func (h *History) ancestry(t *Timeline) (all []*Timeline) {
	for t != nil && !slices.Contains(all, t) { // forged manifests could form a cycle
		all = append(all, t)
		if t.ForkIndex == 0 { // without a fork, the parent is a guess
			break
		}
		t = h.Get(t.Parent)
	}
	return all
}
