package logview

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// date sets the times of the next entry. An entry with a time ends the interval of those before it.
func (v *viewer) date(log *raftlog.Log, e *entry) error {
	end := e.time
	e.time = cmp.Or(e.time, v.time)
	v.time = e.time
	if e.undated {
		if e.after = v.written; !end.IsZero() && end.Before(e.after) { // the shipper's clock is behind
			e.before = e.after
		}
		e.show = e.show && v.filter.overlaps(e.after, e.before)
	} else {
		v.written = e.time
	}
	if len(v.pending) == 0 || end.IsZero() || (e.undated && v.pending[0].before.Equal(e.before)) {
		return nil
	}
	if first := v.pending[0]; first.Seen.IsZero() && !e.Seen.IsZero() { // the snapshot's own log ends here
		end = minTime(end, log.WrittenBy(first.after))
	}
	return v.release(log, end)
}

// release prints the pending entries if their interval overlaps the filter's. They were written
// before end, unless that is zero.
func (v *viewer) release(log *raftlog.Log, end time.Time) error {
	if len(v.pending) == 0 {
		return nil
	}
	run := v.pending
	first := v.pending[0]
	v.pending = nil
	if !first.before.IsZero() {
		end = first.before
	} else if end.IsZero() {
		end = log.WrittenBy(first.after)
	}
	if !end.IsZero() && end.Before(first.after) { // another leader's clock
		end = first.after
	}
	if !v.filter.overlaps(first.after, end) {
		return nil
	}
	if !v.filter.contains(first.after, end) {
		v.notes = append(v.notes, raftlog.DescribeUndated(first.Index, run[len(run)-1].Index, first.after, end))
	}
	for _, e := range run {
		e.before = end
		if err := v.print(e); err != nil {
			return err
		}
	}
	return nil
}

// minTime returns a if b is zero.
func minTime(a, b time.Time) time.Time {
	if !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// writeNotes names the entries that were shown although they may lie outside the filter's times.
func (v *viewer) writeNotes(w io.Writer) {
	for _, note := range v.notes {
		fmt.Fprintln(w, note, "The list includes every entry that may lie in the period that you gave.")
	}
	v.notes = nil
}
