package raftlog

import (
	"cmp"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// IndexAt returns the index of the [Position] of t, with the errors of [Log.PositionAt].
func (l *Log) IndexAt(t time.Time) (uint64, error) {
	p, err := l.PositionAt(t)
	return p.Index, err
}

// Position is where a time lies in a log.
type Position struct {
	// Index is the last entry that is included. The entries after it, up to Last, have no timestamp,
	// and may have been written before or after the time. Often Last is Index.
	Index, Last uint64
	// After and Before bound the time when those entries were written. They are zero if unknown.
	After, Before time.Time
}

// Note explains which entries were left out. It is empty if there are none.
func (p Position) Note() string {
	if p.Last <= p.Index {
		return ""
	}
	return fmt.Sprintf("%s To be safe, the state ends before that, at index %d. For the later state, use index %d.",
		DescribeUndated(p.Index+1, p.Last, p.After, p.Before), p.Index, p.Last)
}

// DescribeUndated describes the interval in which the entries from first to last were written. A zero
// time is an unknown bound.
func DescribeUndated(first, last uint64, after, before time.Time) string {
	text := fmt.Sprintf("Entries %d to %d have no timestamp and were written", first, last)
	if first == last {
		text = fmt.Sprintf("Entry %d has no timestamp and was written", first)
	}
	from := units.ZonedTime(after.Local())
	until := units.ZonedTime(before.Add(time.Second - 1).Local())
	switch {
	case after.IsZero() && before.IsZero():
		return text + " at an unknown time."
	case after.IsZero():
		return text + " before " + until + "."
	case before.IsZero():
		return text + " after " + from + "."
	}
	return text + " between " + from + " and " + until + "."
}

// PositionAt returns the position of the log at t, by its leader's clock: see [Entry.Time].
//
// Removals and membership changes have no timestamp. They lie between the entries around them, or
// before [Log.WrittenBy]. If t lies in that interval, they are excluded, so the state has every object
// that existed at t.
//
// The errors are those of [Log.Entries], and [ErrNotInLog] if t is before the oldest state that the
// log can restore.
func (l *Log) PositionAt(t time.Time) (Position, error) {
	p, err := l.readUntil(t)
	if err != nil {
		return Position{}, err
	}
	base := l.oldestBase(p.unreadable)
	begins := p.begins
	if begins.IsZero() {
		if begins, err = l.newestIn(base); err != nil {
			return Position{}, err
		}
		p.After = begins
	}
	if p.Last < base.Index || begins.IsZero() || begins.After(t) {
		return Position{}, fmt.Errorf("%w: %s is before the oldest state in the log", ErrNotInLog, units.Timestamp(t))
	}
	if by := l.WrittenBy(p.After); !by.IsZero() && (p.Before.IsZero() || (l.ext.holds(p.Last+1) && by.Before(p.Before))) {
		p.Before = by
	}
	if p.undated == 0 || p.Last <= base.Index || (!p.Before.IsZero() && !p.Before.After(t)) {
		return Position{Index: p.Last, Last: p.Last}, nil
	}
	p.Index = max(p.undated-1, base.Index)
	return p.Position, nil
}

// WrittenBy returns a time by which all entries in the log's files had been written, from the
// modification time of the last segment. It is zero if that time is unknown, or is implausible because
// it is before known, the timestamp of an entry in the files.
func (l *Log) WrittenBy(known time.Time) time.Time {
	if len(l.scan.segments) == 0 {
		return time.Time{}
	}
	info, err := fs.Stat(l.fsys, l.scan.segments[len(l.scan.segments)-1].path)
	if err != nil {
		return time.Time{}
	}
	// The kernel's clock for files lags by a tick. An archive has whole seconds, and copying it took
	// time.
	by := info.ModTime().Add(20 * time.Millisecond)
	if info.ModTime().Nanosecond() == 0 {
		by = info.ModTime().Add(5 * time.Second)
	}
	if known.IsZero() || by.Before(known) {
		return time.Time{}
	}
	return by
}

// logPrefix describes the entries before the first one that was written after a time.
type logPrefix struct {
	Position
	undated    uint64 // index of the first change after the last entry with a time
	unreadable uint64 // index of the last unreadable entry
	begins     time.Time
}

func (l *Log) readUntil(t time.Time) (p logPrefix, _ error) {
	p.Last = l.FirstIndex() - 1
	for e, err := range Walk(l, 0, dateOf) {
		if err != nil {
			return logPrefix{}, err
		}
		switch {
		case e.time.After(t):
			p.Before = e.time
			return p, nil
		case e.unreadable:
			p.unreadable = e.index
		case !e.time.IsZero():
			p.undated = 0
			p.After = e.time
			p.begins = cmp.Or(p.begins, e.time)
		case e.changes:
			p.undated = cmp.Or(p.undated, e.index)
		}
		p.Last = e.index
	}
	p.Last = l.LastIndex()
	return p, nil
}

type date struct {
	index               uint64
	time                time.Time
	unreadable, changes bool
}

func dateOf(e Entry) (date, error) {
	return date{index: e.Index, time: e.Time(), unreadable: e.Kind == EntryUnreadable, changes: len(e.Actions) > 0 || e.ConfChange != nil}, nil
}

// oldestBase returns the oldest raft snapshot from which a replay can start, or
// the zero value if it can start with the swarm's first entry.
func (l *Log) oldestBase(unreadable uint64) SnapshotInfo {
	if unreadable == 0 && l.FirstIndex() == 1 {
		return SnapshotInfo{}
	}
	for _, info := range slices.Backward(l.snaps) {
		if info.Index >= unreadable {
			return info
		}
	}
	return l.RaftSnapshot()
}

// newestIn returns when the newest object of a raft snapshot was written.
func (l *Log) newestIn(info SnapshotInfo) (time.Time, error) {
	r, err := l.restore(info)
	if err != nil {
		return time.Time{}, err
	}
	var newest time.Time
	for _, o := range r.state.Objects() {
		if t := o.Updated(); t.After(newest) {
			newest = t
		}
	}
	return newest, nil
}
