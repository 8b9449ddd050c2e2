package snapshot

import (
	"errors"
	"fmt"
	"time"
)

// Policy specifies how many snapshots of each manager to keep: the most recent snapshots, the newest
// in each of the last hours, days, ISO weeks, months and years that have a snapshot, and all in the
// period Within before the newest verified snapshot. A snapshot is kept if any rule keeps it. Dates
// are in UTC.
type Policy struct {
	Last, Hourly, Daily, Weekly, Monthly, Yearly int

	Within time.Duration
	// AllowShrink lets the policy remove more than half of a manager's
	// snapshots.
	AllowShrink bool
}

func (p Policy) check() error {
	empty := p.Last == 0 && p.Within == 0
	negative := p.Last < 0 || p.Within < 0
	for _, r := range p.rules() {
		empty = empty && r.count == 0
		negative = negative || r.count < 0
	}
	if negative {
		return errors.New("retention policy: a number is negative")
	}
	if empty {
		return ErrEmptyPolicy
	}
	return nil
}

// rule keeps the newest snapshot in each of count periods.
type rule struct {
	name   string
	count  int
	period func(time.Time) string
}

func (p Policy) rules() []rule {
	return []rule{
		{"hourly", p.Hourly, layout("2006-01-02T15")},
		{"daily", p.Daily, layout("2006-01-02")},
		{"weekly", p.Weekly, isoWeek},
		{"monthly", p.Monthly, layout("2006-01")},
		{"yearly", p.Yearly, layout("2006")},
	}
}

func layout(layout string) func(time.Time) string {
	return func(at time.Time) string { return at.Format(layout) }
}

func isoWeek(at time.Time) string {
	year, week := at.ISOWeek()
	return fmt.Sprintf("%04d-W%02d", year, week)
}

// apply counts Within back from newest.
func (p Policy) apply(newestFirst []*Kept, newest time.Time) {
	for i, c := range newestFirst {
		if i < p.Last {
			c.reason("last")
		}
		if p.Within > 0 && !c.Name.Time().Before(newest.Add(-p.Within)) {
			c.reason("within")
		}
	}
	for _, r := range p.rules() {
		r.apply(newestFirst)
	}
}

// apply also keeps the oldest snapshot while there are periods left, so that the
// history is as long as possible.
func (r rule) apply(newestFirst []*Kept) {
	previous := ""
	left := r.count
	for i, c := range newestFirst {
		if left == 0 {
			return
		}
		period := r.period(c.Name.Time())
		switch {
		case period != previous:
			c.reason(r.name + " " + period)
			previous = period
			left--
		case i == len(newestFirst)-1:
			c.reason(r.name + " oldest")
		}
	}
}
