package schedule

import "time"

// SetClock replaces the runner's wall clock.
func (r *Runner) SetClock(now func() time.Time) { r.now = now }
