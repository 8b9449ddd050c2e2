package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// latest chooses a snapshot of one cluster. It takes the newest good snapshot of each manager, the
// head, because a manager's log only grows unless it is restored. Of these heads it chooses the newest
// that does not lag behind another.
//
// Time alone is not enough, because an isolated manager is still backed up. Term and index are not
// enough either, because a recovery from an older log starts at lower values than the history that it
// ended. See lags.
type latest struct {
	store    Store
	o        FindOptions
	managers [][]Entry // oldest first
}

// head is the newest good snapshot of one manager.
type head struct {
	m   *Manifest
	all []Entry // of the manager, oldest first
}

func (l *latest) find(ctx context.Context) (Found, error) {
	heads, skipped, err := l.heads(ctx, l.o.Now)
	if err == nil && len(heads) == 0 { // perhaps our own clock is wrong
		heads, skipped, err = l.heads(ctx, time.Time{})
	}
	if err != nil {
		return Found{}, err
	}
	if len(heads) == 0 {
		return l.newest(skipped), nil
	}
	chosen, err := l.choose(ctx, heads)
	if err != nil {
		return Found{}, err
	}
	f := Found{Name: chosen.Name, Notes: chosen.headNotes(heads)}
	f.addSkipped(skipped, l.o.Now)
	return f, nil
}

// newest returns the newest snapshot when none is good. Opening that snapshot then reports the fault.
func (l *latest) newest(skipped []Skipped) Found {
	f := Found{}
	for _, all := range l.managers {
		if name := all[len(all)-1].Name; f.Name == "" || name.Time().After(f.Name.Time()) {
			f.Name = name
		}
	}
	for _, p := range skipped {
		if p.Name == f.Name && p.isSkippedByListing() {
			f.Notes = append(f.Notes, fmt.Sprintf("%s is the newest snapshot, and no other is good: %v", p.Name, p.Err))
		}
	}
	return f
}

// heads returns the heads, newest first. It skips snapshots dated after now, unless now is zero.
func (l *latest) heads(ctx context.Context, now time.Time) (heads []head, skipped []Skipped, err error) {
	found := make([]Newest, len(l.managers))
	o := NewestOptions{Trusted: l.o.Trusted, Now: now}
	if id := l.o.Timeline; id != "" {
		o.Fits = func(m *Manifest) bool { return m.TimelineID() == id }
	}
	inParallel(len(found), func(i int) { found[i] = findNewest(ctx, l.store, l.managers[i], o) })
	for i, n := range found {
		if n.Err != nil {
			return nil, nil, n.Err
		}
		skipped = append(skipped, n.Passed...)
		if n.Manifest != nil {
			heads = append(heads, head{n.Manifest, l.managers[i]})
		}
	}
	slices.SortFunc(heads, func(a, b head) int {
		return cmp.Or(b.m.Name.Time().Compare(a.m.Name.Time()), comparePosition(b.m, a.m), cmp.Compare(a.m.Name, b.m.Name))
	})
	return heads, skipped, nil
}

// choose returns the newest head that does not lag. The head that goes furthest
// never lags.
func (l *latest) choose(ctx context.Context, heads []head) (*Manifest, error) {
	for _, h := range heads {
		behind, err := l.behindAny(ctx, h, heads)
		if err != nil {
			return nil, err
		}
		if !behind {
			return h.m, nil
		}
	}
	return heads[0].m, nil
}

func (l *latest) behindAny(ctx context.Context, h head, heads []head) (bool, error) {
	for _, other := range heads {
		if behind, err := l.lags(ctx, h, other.m); behind || err != nil {
			return behind, err
		}
	}
	return false, nil
}

// lags reports whether the log of h is a part of the log of other, judging by the
// manifests. That is the case if it ends earlier, and
//
//   - both were taken at about the same time, or
//   - the manager of h has written nothing since other was taken, or
//   - all of it has one term, and so one leader.
//
// Otherwise the manager of h got entries in a later term although others were
// already ahead: it was recovered from an older log, and their history has
// ended.
func (l *latest) lags(ctx context.Context, h head, other *Manifest) (bool, error) {
	if comparePosition(h.m, other) >= 0 {
		return false, nil
	}
	then := other.Name.Time().Add(maxLag)
	// Only the initial timeline can contain several histories.
	if !h.m.Name.Time().After(then) || (l.o.Timeline != "" && h.m.Committed != nil && other.Committed != nil) {
		return true, nil
	}
	before, err := l.lastBefore(ctx, h.all, then)
	if before == nil || err != nil {
		return false, err
	}
	term := h.m.Contents.Term
	oneLeader := before.Contents.Term == term && other.Contents.Term == term && comparePosition(before, h.m) <= 0
	return oneLeader || comparePosition(before, h.m) == 0, nil
}

// lastBefore returns nil if there is no such manifest, or it cannot be read.
func (l *latest) lastBefore(ctx context.Context, all []Entry, then time.Time) (*Manifest, error) {
	for _, e := range slices.Backward(all) {
		if e.Name.Time().After(then) {
			continue
		}
		m, _, err := Load(ctx, l.store, e.Name, l.o.Trusted)
		if err != nil && !errors.Is(err, ErrNotExist) && !isManifestError(err) {
			return nil, err
		}
		if m == nil || l.o.Timeline == "" || m.TimelineID() == l.o.Timeline {
			return m, nil
		}
	}
	return nil, nil
}

// headNotes describes the heads that are newer than m, or go further.
func (m *Manifest) headNotes(heads []head) []string {
	var notes []string
	for _, h := range heads {
		age := h.m.Name.Time().Sub(m.Name.Time())
		switch {
		case comparePosition(h.m, m) > 0:
			notes = append(notes, fmt.Sprintf("%s, %s, ends at %s, beyond %s at %s. Either a recovery ended its history, or the manager of the newer snapshot was isolated",
				h.m.Name, describeAge(age), describeEnd(h.m), m.Name, describeEnd(m)))
		case age > 0:
			notes = append(notes, fmt.Sprintf("%s, %s, ends at %s, before %s at %s. Its manager lags behind, or was isolated",
				h.m.Name, describeAge(age), describeEnd(h.m), m.Name, describeEnd(m)))
		}
	}
	return notes
}

func describeAge(age time.Duration) string {
	if age < 0 {
		return formatDuration(-age) + " older"
	}
	return formatDuration(age) + " newer"
}

func (f *Found) addSkipped(skipped []Skipped, now time.Time) {
	var why []error
	for _, p := range skipped {
		if !p.Name.Time().After(f.Name.Time()) {
			continue
		}
		f.Notes = append(f.Notes, fmt.Sprintf("%s is skipped: %v", p.Name, p))
		if !p.isSkippedByListing() {
			why = append(why, p)
		}
	}
	f.Passed = errors.Join(why...)
	if ahead := f.Name.Time().Sub(now); ahead > maxClockSkew {
		f.Notes = append(f.Notes, fmt.Sprintf("%s is dated %s in the future, and all other snapshots are in the future too. Check this host's clock", f.Name, formatDuration(ahead)))
	}
}

// isSkippedByListing reports whether the snapshot was skipped based on the listing, without reading
// its manifest.
func (p Skipped) isSkippedByListing() bool { return isAny(p.Err, ErrFuture, ErrMarkedBad) }

func formatDuration(d time.Duration) string { return d.Round(time.Second).String() }
