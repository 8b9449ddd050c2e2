// Package status shows a health.Report on one screen of a terminal, as package web does
// in a browser.
package status

import (
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Summary is a report and its problems.
type Summary struct {
	Status   quorum.Status    `json:"status"`   // of the worst problem
	Agent    bool             `json:"agent"`    // whether this manager's agent responds
	Problems []quorum.Finding `json:"problems"` // the worst first, advice last
	// Causes explain why this manager is down, or would be after a restart.
	Causes []cause.Cause `json:"causes,omitempty"`
	// Services does not affect Status. If the services are not known, ServicesError explains why.
	Services      *workload.Summary   `json:"services,omitempty"`
	ServicesError string              `json:"services_error,omitempty"`
	Protection    []health.Protection `json:"protection,omitempty"`
	// ConfigWarnings concern this manager's configuration file. They do not affect Status.
	ConfigWarnings []config.Problem `json:"config_warnings,omitempty"`
	health.Report

	// needsSetup means that this manager has no agent, schedule or recipient.
	needsSetup bool
}

// Summarize adds to the problems of a report what only a command can notice. agent is true if this manager's agent
// responds, and scheduled if it has schedules.
func Summarize(r health.Report, agent, scheduled bool) Summary {
	s := Summary{Report: r, Agent: agent, Causes: r.Quorum.Causes, Protection: r.Protection()}
	s.needsSetup = !agent && !scheduled && r.Local.Kit == nil
	all := quorum.Findings(r.Problems())
	if r.Scheduler == health.ByOperator { // nothing is known to run them
		s.Schedules = nil
	}
	if scheduled && !agent && r.Scheduler == health.ByAgent {
		// Without an agent, the check can only have found this manager's own agent silent.
		all = slices.DeleteFunc(all, func(f quorum.Finding) bool { return f.Code == quorum.CodeAgent })
		all.Add(quorum.StatusWarning, quorum.CodeAgentDown, "", "the agent on this manager is unreachable, so its schedules do not run").
			Fix(remedy.Run(remedy.Cmd("systemctl restart swarmdr")))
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

// Text returns the screen: the verdict, the next step, further problems, and the facts. Ages count from the time of the report.
func (s Summary) Text(screen terminal.Screen) string { return view{Summary: s}.text(screen) }

// VerboseText is Text with every finding in full, and with the backup and the drill of each service.
func (s Summary) VerboseText(screen terminal.Screen) string {
	return view{Summary: s, verbose: true}.text(screen)
}

type view struct {
	Summary
	verbose bool
}

// row is a label and its text.
type row struct {
	label, text string
	style       terminal.Style
}

// advice is a row with steps. Only their commands get a line of their own, so no name in its text can become one.
type advice struct {
	row
	steps remedy.Remedy
}

func withoutSteps(rows []row) (all []advice) {
	for _, r := range rows {
		all = append(all, advice{row: r})
	}
	return all
}

func (s view) text(screen terminal.Screen) string {
	block := func(rows ...[]advice) string {
		var b strings.Builder
		for _, r := range slices.Concat(rows...) {
			b.WriteString(screen.Field(r.label, terminal.LabelWidth, r.style, r.text, r.steps.Lines()...))
		}
		return b.String()
	}
	verdict, next, others := s.problems()
	if s.IsLockedAfterDemotion() { // the facts would come from its outdated log
		return block(verdict) + "\n" + block(next, others)
	}
	blocks := []string{
		block(verdict),
		block(next),
		CausesText(screen, s.Causes),
		block(others, s.configWarnings()),
		block(withoutSteps(s.facts())),
		block(s.advice()),
	}
	return strings.Join(slices.DeleteFunc(blocks, func(b string) bool { return b == "" }), "\n")
}

func (s view) list(names []string) string {
	const maxNames = 5
	if s.verbose {
		return words.List(names)
	}
	return words.ListSome(names, maxNames)
}

// labelled gives the first row a label.
func labelled(label string, rows []row) []row {
	if len(rows) > 0 {
		rows[0].label = label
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
