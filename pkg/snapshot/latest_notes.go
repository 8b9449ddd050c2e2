package snapshot

import (
	"errors"
	"fmt"
	"time"
)

// headNotes describes the heads that are newer than m, or go further.
func (m *Manifest) headNotes(heads []head) []string {
	var notes []string
	for _, h := range heads {
		age := h.m.Name.Time().Sub(m.Name.Time())
		switch {
		case comparePosition(h.m, m) > 0:
			notes = append(notes, fmt.Sprintf("%s, %s, ends at %s, beyond %s at %s: it is of a history that a recovery ended, or the manager of the newer one was cut off",
				h.m.Name, describeAge(age), describeEnd(h.m), m.Name, describeEnd(m)))
		case age > 0:
			notes = append(notes, fmt.Sprintf("%s, %s, ends at %s, before %s at %s: its manager lags behind, or was cut off",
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
		f.Notes = append(f.Notes, fmt.Sprintf("%s lies %s in the future, as all others do: is the clock of this host right?", f.Name, formatDuration(ahead)))
	}
}

// isSkippedByListing reports whether the listing alone was enough to skip it,
// without its manifest.
func (p Skipped) isSkippedByListing() bool { return isAny(p.Err, ErrFuture, ErrMarkedBad) }

func formatDuration(d time.Duration) string { return d.Round(time.Second).String() }
