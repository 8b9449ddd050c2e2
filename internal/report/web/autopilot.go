package web

import (
	"fmt"

	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// autopilotView has no lines if there is no autopilot.
type autopilotView struct {
	Lines []line
	Steps table // the newest first
}

func (c clock) autopilot(s *membership.Status) (v autopilotView) {
	if s == nil {
		return v
	}
	v.Lines = []line{{Text: fmt.Sprintf("Mode %s, %d managers. Next: %s.", s.Mode(), s.Policy.Managers, text(s.Next))}}
	if eligible, ineligible := s.Spares(); len(s.Members) > 0 {
		v.Lines = append(v.Lines, line{Text: fmt.Sprintf("Eligible spares: %d of %d.", eligible, eligible+ineligible)})
	}
	events := s.Journal.Events
	v.Steps.Columns = []string{"By", "When", "Step"}
	v.Steps.fill(len(events), func(i int) []cell {
		e := events[len(events)-1-i]
		step := line{Text: text(e.String())}
		if e.Outcome == membership.Failed {
			step.Grade = warning
		}
		return []cell{{{Text: name(e.By)}}, {{When: c.when(e.At)}}, {step}}
	})
	return v
}
