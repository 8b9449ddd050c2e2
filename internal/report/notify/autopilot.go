package notify

import (
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// newSteps returns a message for each step of the autopilot that has ended since the last
// report. The host that noted its end reports it.
func (s *State) newSteps(r *health.Report) []event {
	if r.Autopilot == nil {
		return nil
	}
	var events []event
	since := s.Step
	for _, e := range r.Autopilot.Journal.Events {
		if e.Outcome == membership.Begun || e.By != r.Local.Hostname || !e.At.After(since) {
			continue
		}
		text := "autopilot: " + e.String()
		lines := []string{text, "Runbook: " + membership.Runbook, "At " + formatTime(e.At) + ". " + origin(r)}
		events = append(events, event{"step", Quorum, compose("swarmdr "+r.Local.Hostname+": "+text, lines)})
		s.Step, s.changed = e.At, true
	}
	return events
}

// autopilotFindings returns the step that waits for a person. Unlike other warnings it is
// reported: in the mode advise that is all the autopilot does.
func autopilotFindings(r *health.Report) []finding {
	for _, f := range r.Autopilot.QuorumFindings() {
		if f.Code == quorum.CodeAutopilot {
			return []finding{{critical + f.Code + " ", Quorum, true, f.Text, f.Runbook}}
		}
	}
	return nil
}
