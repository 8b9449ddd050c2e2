package notify

import (
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// autopilotKey is the key prefix for the autopilot's advice. The topic follows.
const autopilotKey = critical + quorum.CodeAutopilot + " "

// newSteps returns a message for each step of the autopilot that has finished since the last report.
// The host that recorded the outcome reports it.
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
		lines := []string{text, runLine(r.Local.Hostname, statusCommand), "Runbook: " + membership.Runbook, "At " + formatTime(e.At) + ". " + origin(r)}
		events = append(events, event{"step " + e.At.String() + text, Quorum, compose("swarmdr "+r.Local.Hostname+": "+text, lines)})
		s.Step = e.At
		s.changed = true
	}
	return events
}

// autopilotFindings returns the findings that need an operator. Unlike other warnings these are sent,
// because in advise mode the autopilot does nothing else.
func autopilotFindings(r *health.Report) (all []finding) {
	found := r.Autopilot.QuorumFindings()
	if r.Autopilot == nil { // disabled here; the verdict has the findings of the other managers
		found = r.Quorum.Findings
	}
	for _, f := range found {
		advice := quorum.Finding{Runbook: f.Runbook}
		switch {
		case f.Code == quorum.CodeAutopilot:
			all = append(all, finding{Finding: advice, key: autopilotKey + topic(f.Text), kind: Quorum, swarm: true, text: alarmText(f)})
		case f.Code == quorum.CodeReplaced && f.Status == quorum.StatusWarning:
			all = append(all, finding{Finding: advice, key: critical + f.Code + " " + f.Subject, kind: Quorum, swarm: true, text: alarmText(f)})
		}
	}
	return all
}

// topic returns the part of a finding's text that stays the same while its problem lasts: the
// first sentence without its cause, the details of an error, and numbers. Earlier releases have saved this key,
// and their agents send it, so another one would repeat their alarms.
func topic(text string) string {
	const clauses = 3 // the source, the problem, and the step
	text, _, _ = strings.Cut(text, ". ")
	text, _, _ = strings.Cut(text, " because ")
	parts := strings.Split(text, ": ")
	words := strings.Fields(strings.Join(parts[:min(len(parts), clauses)], ": "))
	for i, word := range words {
		if '0' <= word[0] && word[0] <= '9' {
			words[i] = "N"
		}
	}
	return strings.TrimSuffix(strings.TrimSuffix(strings.Join(words, " "), ", now"), ",")
}
