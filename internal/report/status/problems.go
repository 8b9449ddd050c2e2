package status

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// Summarize adds to the problems of a report what only a command can notice. agent is true if this manager's agent
// responds, and scheduled if it has schedules.
func Summarize(r health.Report, agent, scheduled bool) Summary {
	s := Summary{Report: r, Agent: agent, Causes: r.Quorum.Causes, Protection: r.Protection()}
	all := quorum.Findings(r.Problems())
	if scheduled && !agent {
		all.Add(quorum.StatusWarning, quorum.CodeAgentDown, "", "the agent on this manager is unreachable, so its schedules do not run")
	}
	s.Problems = quorum.WorstFirst(all)
	if len(s.Problems) > 0 {
		s.Status = s.Problems[0].Status
	}
	if len(s.Causes) > 0 {
		s.Status = max(s.Status, quorum.StatusWarning)
	}
	return s
}

// isShownAbove reports whether the unfinished recovery, the cause or the line about the quorum has the text of a problem.
func (s Summary) isShownAbove(p quorum.Finding) bool {
	if p.Code == quorum.CodeUnfinished {
		return p.Subject == s.Local.Hostname
	}
	return p.Text == s.Quorum.Sentence || (len(s.Causes) > 0 && p.Code == quorum.CodeCause && p.Subject == s.Local.Hostname)
}

// headline names the worst problem, unless the next lines do.
func (s Summary) headline() []row {
	isWorst := func(p quorum.Finding) bool { return p.Status == s.Status }
	if s.Status == quorum.StatusOK || !slices.ContainsFunc(s.Problems, isWorst) || slices.ContainsFunc(s.Problems, func(p quorum.Finding) bool { return isWorst(p) && s.isShownAbove(p) }) {
		return nil
	}
	return []row{{s.Status.String(), s.Problems[0].Problem(), styleOf(s.Status)}}
}

// maxProblems keeps the summary on one screen.
const maxProblems = 5

func (s Summary) configWarnings() (rows []row) {
	const maxWarnings = 3
	for _, p := range s.ConfigWarnings[:min(len(s.ConfigWarnings), maxWarnings)] {
		rows = append(rows, row{"Config", p.String(), terminal.Warning})
	}
	if more := len(s.ConfigWarnings) - maxWarnings; more > 0 {
		rows = append(rows, row{text: fmt.Sprintf("and %d more in `swarmdr config check`", more)})
	}
	return rows
}

func (s Summary) problems() (rows []row) {
	if s.Status == quorum.StatusOK {
		text := "nothing is wrong"
		if s.ServicesError != "" || (s.Services != nil && s.Services.Serious()) {
			text += " with the managers or the backups"
		} else if len(s.ConfigWarnings) > 0 {
			text = "nothing else is wrong"
		}
		rows = append(rows, row{"ok", text, terminal.Good})
	}
	for _, p := range s.Problems {
		switch {
		case s.isShownAbove(p):
		case p.Status != quorum.StatusOK:
			rows = append(rows, row{p.Status.String(), p.Text, styleOf(p.Status)})
		case s.Status == quorum.StatusOK:
			rows = append(rows, row{"advice", p.Text, terminal.Faint})
		}
	}
	if more := len(rows) - maxProblems; more > 0 {
		rows = append(rows[:maxProblems], row{text: fmt.Sprintf("and %d more in `swarmdr status -o json`", more)})
	}
	if name := (quorum.Verdict{Findings: s.Problems}).Runbook(); name != "" && cause.Runbook(s.Causes) == "" {
		rows = append(rows, row{"To do", "swarmdr runbook " + name, terminal.Plain})
	}
	isLoss := func(p quorum.Finding) bool {
		return p.Status != quorum.StatusOK && (p.Code == quorum.CodeUnreachable || p.Runbook == "worker-lost")
	}
	if len(s.Causes) == 0 && slices.ContainsFunc(s.Problems, isLoss) {
		rows = append(rows, row{text: "If a host is lost for good, run `swarmdr recover plan`."})
	}
	return rows
}

func styleOf(s quorum.Status) terminal.Style {
	switch s {
	case quorum.StatusOK:
		return terminal.Good
	case quorum.StatusCritical:
		return terminal.Bad
	}
	return terminal.Warning
}
