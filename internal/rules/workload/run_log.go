package workload

import (
	"slices"
	"time"
)

// RunLog lists the latest runs of `volume backup` in one timeline. The swarm extends it before each run, and each record
// has it as it was then. So two copies of a swarm can tell their backups apart, even if no recovery has separated them.
type RunLog struct {
	Timeline string `json:"timeline"`
	// Begun identifies the log. A swarm that loses its policy begins another one.
	Begun time.Time `json:"begun"`
	// Count is the number of all runs. Recent has the beginnings of the last IDs, the newest last.
	Count  int      `json:"count"`
	Recent []string `json:"recent"`
}

const (
	maxRecentRuns = 64
	runIDLength   = 6
)

// With returns the log with one more run.
func (l RunLog) With(timeline, run string, now time.Time) RunLog {
	if l.Timeline != timeline {
		l = RunLog{Timeline: timeline, Begun: now.UTC()}
	}
	l.Count++
	l.Recent = append(slices.Clone(l.Recent), run[:min(len(run), runIDLength)])
	l.Recent = l.Recent[max(len(l.Recent)-maxRecentRuns, 0):]
	return l
}

// IsSame reports whether both logs have one beginning. That is false for the zero value.
func (l RunLog) IsSame(other RunLog) bool {
	return l.Count > 0 && l.Timeline == other.Timeline && l.Begun.Equal(other.Begun)
}

// Diverges reports whether both logs have one beginning, and are known to have gone on with different runs.
func (l RunLog) Diverges(other RunLog) bool {
	common := min(l.Count, other.Count)
	own := l.run(common)
	others := other.run(common)
	return l.IsSame(other) && own != "" && others != "" && own != others
}

// run counts from 1, and returns "" for a run that is not in Recent.
func (l RunLog) run(number int) string {
	i := len(l.Recent) - 1 - (l.Count - number)
	if i < 0 || i >= len(l.Recent) {
		return ""
	}
	return l.Recent[i]
}
