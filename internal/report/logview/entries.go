// Package logview shows a raft log to a user or a program: its entries, the state after replaying it,
// and the difference between two states.
//
// Show and Follow write entries, WriteSummary and WriteObjects write a state, and Diff.Write writes a
// difference. All of them redact secrets by default.
package logview

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Form holds the output options.
type Form struct {
	Format string // "table" or "json", for entries also "text", for a state "yaml"
	Reveal bool   // show secrets instead of (redacted)

	timeline string // the ID that each entry is shown with, if any
}

// Show writes the entries that pass the filter.
func Show(ctx context.Context, s *terminal.Streams, log *raftlog.Log, f *Filter, form Form) error {
	out := bufio.NewWriterSize(s.Out, outputBytes)
	v := newViewer(f, newPrinter(out, log, form, s.Screen))
	err := errors.Join(v.printer.header(), v.startAt(log, max(f.From, log.FirstIndex())))
	if err == nil {
		err = v.walk(ctx, log, v.next, v.show)
	}
	if err := errors.Join(err, out.Flush()); err != nil {
		return err
	}
	v.writeNotes(s.Err)
	if v.tail && form.Format != "json" {
		fmt.Fprintf(s.Err, "* is beyond the commit index on disk, %d: it may still have been acknowledged\n", log.HardState().Commit)
	}
	WarnOfDamage(s, log)
	return nil
}

// outputBytes is the size of one write.
const outputBytes = 256 << 10

// WarnOfDamage lists unreadable parts of the log that dockerd does not need.
func WarnOfDamage(s *terminal.Streams, log *raftlog.Log) {
	if d := log.Unread(); d != nil {
		fmt.Fprintf(s.Err, "the log before entry %d is damaged, but dockerd does not read that part: %s at byte %d: %s\n", log.FirstIndex(), d.File, d.Offset, d.What)
	}
	if torn := log.Torn(); torn != nil {
		fmt.Fprintf(s.Err, "the last record is torn and was never acknowledged: %s at byte %d: %s\n", torn.File, torn.Offset, torn.What)
	}
}

// entry is a log entry on its way to the output.
type entry struct {
	raftlog.Entry
	passed []int // the actions that pass the filter
	show   bool
	text   *[]byte // what the printer has rendered so far

	// The fields below depend on the preceding entries.

	time time.Time // its timestamp, when a shipper saw it, or the previous entry's time
	// undated entries have no time of their own, and lie between after and before. Zero is unknown.
	undated       bool
	after, before time.Time
	styles        []terminal.Style // parallel to what
	what          []string         // a sentence for each of passed, or one for an entry without actions
	refused       string           // why the entry had no effect
}

// printer writes entries in one format. header runs once and prepare runs concurrently.
// The others run in log order: describe with the state before the entry, print after
// it, when its actions may no longer be valid.
type printer interface {
	header() error
	prepare(e *entry) error
	describe(e *entry, r *replay) error
	print(e *entry) error
}

func newPrinter(out *bufio.Writer, log *raftlog.Log, form Form, screen terminal.Screen) printer {
	switch form.Format {
	case "json":
		return newJSONPrinter(out, form)
	case "text":
		return &textPrinter{out: out, reveal: form.Reveal, timeline: form.timeline}
	}
	return newTablePrinter(out, log, form.timeline, screen)
}

// viewer replays a log and prints its entries. It needs the state before each entry to show what an
// update changed.
type viewer struct {
	filter  *Filter
	printer printer
	replay  *replay
	next    uint64 // the expected index
	time    time.Time
	written time.Time // the last timestamp found in an entry
	pending []*entry  // undated entries, already described, whose interval is still open
	notes   []string
	tail    bool // an entry beyond the commit index was shown
}

func newViewer(f *Filter, p printer) *viewer { return &viewer{filter: f, printer: p} }

// startAt sets the index of the next entry.
func (v *viewer) startAt(log *raftlog.Log, index uint64) (err error) {
	v.next = index
	v.replay, err = newReplay(log, index)
	return err
}

// walk calls do for each entry in log order, starting at from. It stops after the last entry that the
// filter may show.
func (v *viewer) walk(ctx context.Context, log *raftlog.Log, from uint64, do func(*raftlog.Log, *entry) error) error {
	for e, err := range raftlog.Walk(log, from, v.prepare) {
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
		if v.filter.To != 0 && e.Index > v.filter.To {
			if len(v.pending) == 0 || !e.time.IsZero() {
				return v.release(log, e.time)
			}
		} else if err := do(log, e); err != nil {
			return err
		}
	}
	return v.release(log, time.Time{})
}

func (v *viewer) prepare(read raftlog.Entry) (*entry, error) {
	e := &entry{Entry: read, time: read.Written()}
	if e.time.IsZero() {
		e.undated = true
		e.time = read.Seen
		e.before = read.Seen
	}
	e.passed = v.filter.actions(&e.Entry)
	e.show = v.filter.matches(&e.Entry, e.passed) && (e.undated || v.filter.overlaps(e.time, e.time))
	if !e.show {
		return e, nil
	}
	return e, v.printer.prepare(e)
}

// show prints the next entry if it passes the filter.
func (v *viewer) show(log *raftlog.Log, e *entry) error {
	if err := v.replay.refresh(log, e.Index); err != nil {
		return err
	}
	v.next = e.Index + 1
	if err := v.date(log, e); err != nil {
		return err
	}
	if err := v.describe(e); err != nil {
		return err
	}
	var err error
	if e.refused, err = v.replay.apply(e.Entry); err != nil || !e.show {
		return err
	}
	for i := range e.what {
		e.styles = append(e.styles, e.style(i))
	}
	if e.undated {
		v.pending = append(v.pending, e)
		return nil
	}
	return v.print(e)
}

func (v *viewer) print(e *entry) error {
	v.tail = v.tail || !e.Committed
	return v.printer.print(e)
}

// describe needs the state before the entry.
func (v *viewer) describe(e *entry) error {
	if !e.show {
		return nil
	}
	for _, i := range e.passed {
		e.what = append(e.what, v.replay.describe(&e.Entry, i))
	}
	if len(e.passed) == 0 {
		e.what = append(e.what, v.replay.describeOther(&e.Entry))
	}
	return v.printer.describe(e, v.replay)
}
