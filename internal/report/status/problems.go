package status

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Summarize collects the findings of the quorum, and what is wrong with the backups.
// agent is true if this manager's agent responds, and scheduled if it has schedules.
func Summarize(r health.Report, agent, scheduled bool) Summary {
	s := Summary{Report: r, Agent: agent, Causes: r.Quorum.Causes, Problems: append([]quorum.Finding{}, r.Quorum.Findings...)}
	for i, p := range s.Problems {
		if p.Code == quorum.CodeNoEscrow { // it is no risk to the quorum, but to every backup
			s.Problems[i].Status = quorum.StatusWarning
		}
	}
	if scheduled && !agent {
		s.warn("agent-down", "agent-down", "the agent on this manager is unreachable, so its schedules do not run")
	}
	if r.SnapshotsError != "" {
		s.warn("store-error", "backup-failing", "a store cannot be read: "+r.SnapshotsError)
	} else if len(r.Snapshots) == 0 && !r.SnapshotsAt.IsZero() && !r.HasOtherTimeline() {
		s.warn(quorum.CodeNoBackup, "backup-failing", "no backup has succeeded yet")
	}
	if r.SnapshotsError == "" && r.Data != nil && r.Data.Error != "" {
		s.warn("store-error", "backup-failing", "the backups of volumes cannot be read: "+r.Data.Error)
	}
	if r.Spool != nil && r.Spool.Snapshots > 0 {
		s.warn("spooled", "backup-failing", words.Count(r.Spool.Snapshots, "snapshot is", "snapshots are")+" waiting in the spool for upload")
	}
	for _, one := range r.Snapshots {
		if one.IsBad() {
			s.warn("snapshot-bad", "snapshot-bad", "the newest snapshot of "+cmp.Or(one.Hostname, one.NodeID)+" is bad")
		}
	}
	if r.Drill != nil && !r.Drill.OK {
		s.warn("drill-failed", "rehearsal", "the last drill failed"+onHost(r.Drill)+": "+r.Drill.Error)
	}
	s.rank()
	return s
}

// SetServices summarizes the services, and lists held services before the other warnings.
func (s *Summary) SetServices(m *workload.Model) {
	services := m.Summary()
	s.Services = &services
	for i, h := range m.Held() {
		text := "service " + h.Name + " is held. " + h.Text + " " + h.Remedy
		s.Problems = slices.Insert(s.Problems, i, quorum.Finding{Code: "service-held", Status: quorum.StatusWarning, Text: text})
	}
	s.rank()
}

// WarnOfNode adds a warning that a node cannot back up its data. It precedes the warnings that result
// from it.
func (s *Summary) WarnOfNode(code, hostname, text string) {
	s.Problems = slices.Insert(s.Problems, 0, quorum.Finding{Code: code, Status: quorum.StatusWarning, Subject: hostname, Text: text, Runbook: "backup-failing"})
	s.rank()
}

func (s *Summary) rank() {
	slices.SortStableFunc(s.Problems, func(a, b quorum.Finding) int { return severity(b.Status) - severity(a.Status) })
	if len(s.Problems) > 0 {
		s.Status = s.Problems[0].Status
	}
	if len(s.Causes) > 0 {
		s.Status = max(s.Status, quorum.StatusWarning)
	}
}

func (s *Summary) warn(code, runbook, text string) {
	if !slices.ContainsFunc(s.Quorum.Findings, func(f quorum.Finding) bool { return f.Code == code }) {
		s.Problems = append(s.Problems, quorum.Finding{Code: code, Status: quorum.StatusWarning, Text: text, Runbook: runbook})
	}
}

func severity(s quorum.Status) int {
	return slices.Index([]quorum.Status{quorum.StatusOK, quorum.StatusWarning, quorum.StatusUnknown, quorum.StatusCritical}, s)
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
		if s.ServicesError != "" || s.Services != nil && s.Services.Serious() {
			text += " with the managers or the backups"
		} else if len(s.ConfigWarnings) > 0 {
			text = "nothing else is wrong"
		}
		rows = append(rows, row{"ok", text, terminal.Good})
	}
	for _, p := range s.Problems {
		switch {
		case p.Text == s.Quorum.Sentence: // the first line has it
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
