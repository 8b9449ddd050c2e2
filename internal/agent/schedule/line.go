package schedule

import (
	"errors"
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // for hosts without zoneinfo

	"github.com/robfig/cron/v3"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Line defines the times of slots. It is a cron line of five fields or a word such as @daily, in a
// time zone; or "@every 90s", whose slots are the multiples of that interval since 0001-01-01 00:00
// UTC, so that all hosts agree on them.
//
// When the clocks are put forward, slots in the skipped hour run once, at the instant of the change.
// If another slot is at that instant, they run as one.
//
// When the clocks are put back, a slot in the repeated hour runs only the first time. But a line for
// every hour (* in the hour field, @hourly) runs in both hours: a job for every 15 minutes must not
// pause for an hour.
//
// Slots are strictly increasing. A Line is immutable and safe for concurrent use.
type Line struct {
	spec, zone string
	loc        *time.Location
	// fields are compared with local time as if it were UTC, so that the library
	// never sees a clock change.
	fields cron.Schedule
	hourly bool
	every  time.Duration // for @every, otherwise 0
}

// ErrNever is returned by Parse for a line that no day matches, such as 0 0 30 2
// *.
var ErrNever = errors.New("no date matches it")

// Parse reads a cron line. zone is a name such as Europe/Berlin; empty means
// UTC.
func Parse(spec, zone string) (*Line, error) {
	loc, err := location(zone)
	if err != nil {
		return nil, err
	}
	l := &Line{spec: strings.Join(strings.Fields(spec), " "), zone: loc.String(), loc: loc}
	// The library reads TZ= and CRON_TZ=, and panics on malformed values: robfig/cron#554.
	if strings.Contains(spec, "=") {
		return nil, fmt.Errorf("cron line %q: the time zone belongs in a field of its own", spec)
	}
	if span, ok := strings.CutPrefix(l.spec, "@every "); ok {
		l.every, err = parseEvery(span)
		return l, err
	}
	if l.fields, err = parseFields(l.spec); err != nil {
		return nil, fmt.Errorf("cron line %q: %v", spec, err)
	}
	if next := nextMatch(l.fields, time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)); next.IsZero() {
		return nil, fmt.Errorf("cron line %q: %w", spec, ErrNever)
	}
	fields, ok := l.fields.(*cron.SpecSchedule)
	l.hourly = ok && fields.Hour&everyHour == everyHour
	return l, nil
}

// everyHour has the bits of 0 to 23.
const everyHour = 1<<24 - 1

// location refuses Local, because it differs between hosts.
func location(zone string) (*time.Location, error) {
	if zone == "Local" {
		return nil, errors.New("zone Local can differ between managers. Use a name such as Europe/Berlin")
	}
	loc, err := time.LoadLocation(zone)
	if err != nil {
		return nil, fmt.Errorf("zone %q: there is no such time zone. Use a name such as Europe/Berlin, or UTC", zone)
	}
	return loc, nil
}

func parseEvery(text string) (time.Duration, error) {
	span, err := units.ParseDuration(text)
	if err != nil || span < time.Second || span%time.Second != 0 {
		return 0, fmt.Errorf("cron line \"@every %s\": must be whole seconds, such as 90s, 1h30m or 1d12h", text)
	}
	return span, nil
}

// String returns the line with its zone. Two lines with the same meaning can
// have different strings.
func (l *Line) String() string { return l.spec + " " + l.zone }

// Spec returns the line without its zone.
func (l *Line) Spec() string { return l.spec }

// Zone returns the name of the time zone.
func (l *Line) Zone() string { return l.zone }

// Next returns the first slot after a given time, in the zone of the line. It
// returns the zero time if there is none within forty years.
func (l *Line) Next(after time.Time) time.Time {
	after = after.In(l.loc)
	if l.every > 0 {
		return after.Truncate(l.every).Add(l.every)
	}
	p := l.period(after)
	for {
		wall := nextMatch(l.fields, p.searchStart(after, l.hourly))
		if wall.IsZero() {
			return time.Time{}
		}
		slot := p.instant(wall)
		if p.end.IsZero() || slot.Before(p.end) {
			return slot
		}
		after = p.end.Add(-1)
		p = l.period(p.end)
	}
}

// Missed counts the slots after last, up to and including now. It stops at
// MaxMissed.
func (l *Line) Missed(last, now time.Time) int {
	n := 0
	for slot := l.Next(last); !slot.IsZero() && !slot.After(now) && n < MaxMissed; slot = l.Next(slot) {
		n++
	}
	return n
}

// MaxMissed limits the counting. Counting two months of @every 5s takes a
// second.
const MaxMissed = 1_000_000

// Gaps returns the shortest and the longest time between two of the next slots.
// It checks a thousand slots or two years.
func (l *Line) Gaps(after time.Time) (shortest, longest time.Duration) {
	slot := l.Next(after)
	end := after.AddDate(2, 0, 0)
	for range 1000 {
		next := l.Next(slot)
		if slot.IsZero() || next.IsZero() {
			break
		}
		gap := next.Sub(slot)
		if shortest == 0 || gap < shortest {
			shortest = gap
		}
		longest = max(longest, gap)
		if slot = next; slot.After(end) {
			break
		}
	}
	return shortest, longest
}
