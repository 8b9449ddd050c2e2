package schedule

import (
	"crypto/sha256"
	"encoding/binary"
	"time"
)

const (
	// grace is how late a run may begin without counting as late. The runner sleeps at most maxSleep.
	grace = time.Minute
	// maxClockSetback is how far the last slot may be in the future. If it is further, the
	// clock was set back. Otherwise the runner waits, so that no slot runs twice.
	maxClockSetback = 10 * time.Minute
)

// entry is a schedule with its state. All slots up to state.Slot are decided; the waiting slot is
// later.
type entry struct {
	Schedule
	state   State
	waits   *Slot
	running bool
	group   string // concurrency group of the current run
	gone    bool   // no longer configured
}

// decide processes the slots that are due: the newest waits for its concurrency group, and the others
// are missed. It decides at most MaxMissed slots at once.
func (e *entry) decide(node string, now time.Time) (missed int) {
	line := e.Line.String()
	if e.state.Slot.IsZero() || e.state.Line != line || e.state.Slot.Sub(now) > maxClockSetback {
		e.state.Line = line
		e.state.Slot = now
	}
	slot := e.Line.Next(e.seen())
	for n := 0; n < MaxMissed && !slot.IsZero() && !due(node, e.Schedule, slot).After(now); n++ {
		missed += e.addSlot(node, slot, now)
		slot = e.Line.Next(slot)
	}
	e.state = e.state.missed(missed)
	return missed
}

// seen returns the newest slot considered so far.
func (e *entry) seen() time.Time {
	if e.waits != nil && !e.waits.Manual && e.waits.At.After(e.state.Slot) {
		return e.waits.At
	}
	return e.state.Slot
}

// addSlot adds the next slot, and returns how many slots are missed because of that. A manual run
// keeps its place, because a caller is waiting for it.
func (e *entry) addSlot(node string, slot, now time.Time) (missed int) {
	late := now.Sub(due(node, e.Schedule, slot)) > max(e.CatchUp, grace)
	asked := e.waits != nil && e.waits.Manual
	switch {
	case e.running, asked, e.waits == nil && late:
		e.state.Slot = slot
		return 1
	case e.waits != nil:
		e.state.Slot = e.seen()
		missed = 1
	}
	e.waits = &Slot{Schedule: e.Name, At: slot}
	return missed
}

// work is a run that is about to begin.
type work struct {
	slot    Slot
	begin   time.Time
	timeout time.Duration
}

func (e *entry) begin(now time.Time) *work {
	w := &work{slot: *e.waits, begin: now, timeout: e.Timeout}
	e.state.Slot = e.seen()
	e.state.Open = &Run{Slot: w.slot.At, Manual: w.slot.Manual, Begin: now}
	e.running = true
	e.group = e.Group
	e.waits = nil
	return w
}

// resume restores the saved state. An interrupted run has failed and is not repeated: if it crashed
// the agent, it might do so again.
func (e *entry) resume(s State) (interrupted *Run) {
	e.state = s
	if s.Open == nil {
		return nil
	}
	run := *s.Open
	run.Exit, run.Error = exitInterrupted, "interrupted: swarmdr exited during the run"
	e.state = s.ended(run)
	return &run
}

const exitInterrupted = 130

// due returns when the run of a slot begins on a node. For the zero slot it
// returns the zero time.
func due(node string, s Schedule, slot time.Time) time.Time {
	if slot.IsZero() {
		return slot
	}
	return slot.Add(jitter(node, s.Name, slot, s.Jitter))
}

// jitter returns whole milliseconds, at most maxDelay.
func jitter(node, schedule string, slot time.Time, maxDelay time.Duration) time.Duration {
	if maxDelay < time.Millisecond {
		return 0
	}
	sum := sha256.Sum256([]byte(node + "\x00" + schedule + "\x00" + slot.UTC().Format(time.RFC3339)))
	n := binary.BigEndian.Uint64(sum[:]) % uint64(maxDelay/time.Millisecond+1)
	return time.Duration(n) * time.Millisecond
}
