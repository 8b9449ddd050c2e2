// Package schedule runs jobs at given times: cron lines in time zones, jitter, no overlap, late runs
// after downtime.
//
// A [Line] computes the slots, even when the clocks change. A [Runner] runs a job for each slot or
// counts the slot as missed, never both and never twice, even after restarts. A [Store] keeps its
// state.
package schedule

import (
	"context"
	"time"
)

// Schedule is a job that runs regularly.
type Schedule struct {
	Name string
	Line *Line
	// Jitter is the longest delay between a slot and its run. The delay depends
	// only on the node, the schedule and the slot, so a restart does not change
	// it.
	Jitter time.Duration
	// CatchUp is how late a slot may still run after downtime. A minute is always
	// allowed.
	CatchUp time.Duration
	// Timeout limits a run. Zero means no timeout.
	Timeout time.Duration
	// Group names the concurrency group. Schedules of one group never run at the same time.
	Group string
}

// Slot is a time at which a schedule should run.
type Slot struct {
	Schedule string
	At       time.Time
	// Manual means that the run was started on request. At is then the time of the request.
	Manual bool
}

// Job does the work for a slot. It must return soon after ctx is done, and sets
// Exit, Error, Skipped and Missed; the runner sets the rest of the Run. Jobs in
// different concurrency groups run at the same time.
type Job func(ctx context.Context, slot Slot) Run

// Run is one run of a job.
type Run struct {
	Slot   time.Time     `json:"slot"`
	Manual bool          `json:"manual,omitempty"`
	Begin  time.Time     `json:"begin"`
	Took   time.Duration `json:"took_ns"`
	Exit   int           `json:"exit"`
	Error  string        `json:"error,omitempty"`
	// Skipped explains why there was nothing to do: another manager had the slot.
	Skipped string `json:"skipped,omitempty"`
	// Missed is set with Skipped if the work could not begin, so that the slot counts as missed.
	Missed bool `json:"missed,omitempty"`
}

// OK reports whether the run did its work.
func (r Run) OK() bool { return r.Exit == 0 && r.Error == "" && r.Skipped == "" }

// State is what a runner saves about a schedule.
type State struct {
	// Line is the schedule's line as returned by Line.String. Slots of another
	// line do not count as missed.
	Line string `json:"line"`
	// Slot is the last decided slot: it was run, or counted as missed.
	Slot time.Time `json:"slot"`
	// Open is the current run, or a run that was interrupted when the process exited.
	Open *Run `json:"open,omitempty"`
	// Last is the last run that ended.
	Last        *Run      `json:"last,omitempty"`
	LastSuccess time.Time `json:"last_success,omitzero"`
	// Failures counts failed runs in a row. Missed counts the slots without a run
	// since the last success. If another manager has a slot, Missed returns to 0, and
	// Last stays a failed run until Runner.Resolve is called.
	Failures int `json:"failures"`
	Missed   int `json:"missed"`
	// Successes, Failed and MissedEver are totals.
	Successes  int `json:"successes"`
	Failed     int `json:"failed"`
	MissedEver int `json:"missed_ever"`
}

func (s State) ended(run Run) State {
	s.Open = nil
	if run.Skipped == "" || s.Failures == 0 {
		s.Last = &run
	}
	switch {
	case run.Missed:
		s = s.missed(1)
	case run.Skipped != "":
		s.Missed = 0
	case run.OK():
		s.Successes++
		s.Failures, s.Missed, s.LastSuccess = 0, 0, run.Begin.Add(run.Took)
	default:
		s.Failed++
		s.Failures++
	}
	return s
}

func (s State) missed(n int) State {
	s.Missed += n
	s.MissedEver += n
	return s
}
