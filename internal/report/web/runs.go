package web

import (
	"fmt"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

func (c clock) schedules(all []health.Schedule) table {
	t := table{Columns: []string{"Schedule", "Next run", "Last run", "Last success", "History"}}
	t.fill(len(all), func(i int) []cell {
		s := all[i]
		return []cell{
			{{Text: name(s.Name)}, {Text: text(s.Command), Quiet: true, Code: true}},
			c.due(s), c.lastRun(s), c.lastSuccess(s), record(s),
		}
	})
	return t
}

func (c clock) due(s health.Schedule) cell {
	rule := line{Text: name(s.Cron), Quiet: true, Code: true}
	if s.Zone != "" {
		rule.Text += " " + name(s.Zone)
	}
	switch {
	case s.Running:
		return cell{{Text: "running"}, {Text: "then", When: c.when(s.Next), Quiet: true}, rule}
	case s.Next.IsZero():
		return cell{{Text: "never again", Grade: warning}, rule}
	default:
		return cell{{When: c.when(s.Next)}, rule}
	}
}

func (c clock) lastRun(s health.Schedule) cell {
	if s.Last == nil {
		return cell{{Text: "none yet", Quiet: true}}
	}
	at := line{When: c.when(s.Last.Begin), Quiet: true}
	switch {
	case s.Last.Skipped != "":
		return cell{{Text: "skipped: " + text(s.Last.Skipped)}, at}
	case s.Last.Error != "":
		return cell{{Grade: critical, Text: fmt.Sprintf("failed after %s (exit code %d)", units.Seconds(s.Last.Took), s.Last.Exit)}, at, {Text: text(s.Last.Error)}}
	case s.Last.Exit != 0:
		return cell{{Grade: critical, Text: fmt.Sprintf("failed after %s (exit code %d)", units.Seconds(s.Last.Took), s.Last.Exit)}, at}
	default:
		return cell{{Grade: ok, Text: "succeeded in " + units.Seconds(s.Last.Took)}, at}
	}
}

func (c clock) lastSuccess(s health.Schedule) cell {
	if s.LastSuccess.IsZero() {
		return cell{{Text: "none yet", Quiet: true}}
	}
	return cell{{When: c.when(s.LastSuccess)}}
}

func record(s health.Schedule) cell {
	var rows cell
	if s.Failures > 0 {
		rows = append(rows, line{Grade: critical, Text: count(s.Failures, "failure") + " in a row"})
	}
	if s.Missed > 0 {
		rows = append(rows, line{Grade: warning, Text: fmt.Sprintf("%d missed", s.Missed)})
	}
	return append(rows, line{Text: fmt.Sprintf("%d succeeded, %d failed", s.Successes, s.Failed), Quiet: len(rows) > 0})
}
