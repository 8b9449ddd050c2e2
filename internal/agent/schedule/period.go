package schedule

import "time"

// period is a span in which a zone keeps its offset from UTC. A missing start or end is
// the zero time.
type period struct {
	start, end time.Time
	loc        *time.Location
	// offset is the UTC offset of this period, and before is the offset of the previous period.
	offset, before time.Duration
}

func (l *Line) period(t time.Time) period {
	p := period{loc: l.loc}
	t = t.In(l.loc)
	p.start, p.end = t.ZoneBounds()
	// On 31 December of a leap year the library returns an end in the past.
	if !p.end.IsZero() && !p.end.After(t) {
		p.end = t.Add(24 * time.Hour)
	}
	p.offset = offset(t)
	p.before = p.offset
	if !p.start.IsZero() {
		p.before = offset(p.start.Add(-1))
	}
	return p
}

func offset(t time.Time) time.Duration {
	_, seconds := t.Zone()
	return time.Duration(seconds) * time.Second
}

// wall returns the time on a clock with that offset, as a time in UTC.
func wall(t time.Time, offset time.Duration) time.Time { return t.UTC().Add(offset) }

// searchStart returns the local time after which to search for the next slot. after is
// the last instant that was checked, in this period or just before it.
func (p period) searchStart(after time.Time, hourly bool) time.Time {
	from := wall(after, p.offset)
	change := wall(p.start, p.before).Add(-1)
	switch {
	case p.start.IsZero():
		return from
	case p.before < p.offset && after.Before(p.start):
		return change // include the skipped time
	case p.before > p.offset && !hourly && from.Before(change):
		return change // exclude the repeated time
	}
	return from
}

// instant returns when a clock shows that local time. For a skipped time it
// returns the time of the change.
func (p period) instant(wall time.Time) time.Time {
	t := wall.Add(-p.offset)
	if !p.start.IsZero() && t.Before(p.start) {
		t = p.start
	}
	return t.In(p.loc)
}
