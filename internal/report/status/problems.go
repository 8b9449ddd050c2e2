package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// problems returns the root cause with its effects, the next step, and the unrelated problems with their remedies.
func (s view) problems() (verdict, next, others []advice) {
	if s.Status == quorum.StatusOK {
		return append(withoutSteps([]row{{"ok", s.okText(), terminal.Good}}), s.inProgress()...), nil, nil
	}
	all := s.entries(s.byRemedy(s.incidents()))
	if len(all) == 0 {
		return nil, nil, s.inProgress()
	}
	root := all[0]
	for _, e := range all[1:] {
		rows := s.describe(e)
		rows[len(rows)-1].add(s.withRunbook(e))
		if e.Status == s.Status && root.Status != s.Status { // the first line must agree with the exit code
			verdict = append(verdict, rows...)
		} else {
			others = append(others, rows...)
		}
	}
	return append(verdict, s.describe(root)...), s.nextStep(root), append(others, s.inProgress()...)
}

func (s view) okText() string {
	hasServiceRisk := s.Services != nil && s.Services.Serious()
	switch {
	case s.ServicesError != "", hasServiceRisk:
		return "No problems found with the managers or the backups. Check the services below."
	case len(s.ConfigWarnings) > 0:
		return "No problems found, apart from the configuration."
	}
	return "No problems found."
}

// endedBySetup are the codes that are expected before the first setup.
var endedBySetup = []string{
	quorum.CodeNoBackup, quorum.CodeUnprotected, quorum.CodeNoImageBackup, quorum.CodeNoDataBackup, quorum.CodeDataUnscheduled, quorum.CodeNoEscrow,
}

func (s view) isBeforeSetup() bool { return s.needsSetup && s.has(quorum.CodeNoBackup) }

func (s view) has(code string) bool {
	return slices.ContainsFunc(s.Problems, func(f quorum.Finding) bool { return f.Code == code })
}

// incidents adds the causes that only this host knows: a missing setup, and the diagnosis of its dockerd.
func (s view) incidents() []health.Incident {
	host := cmp.Or(s.Local.Hostname, "this manager")
	var missing quorum.Findings
	missing.AddFor("", quorum.StatusWarning, quorum.CodeNotSetUp, "", "swarmdr is not set up on %s, and has found no backup", host).
		Fix(remedy.RunAfter("On each manager, beginning with this one", remedy.Cmd("swarmdr setup")))
	setup := health.Incident{Finding: missing[0]}
	isBeforeSetup := s.isBeforeSetup()
	ownStatus := quorum.StatusWarning
	var findings quorum.Findings
	for _, f := range s.Problems {
		switch {
		case f.Code == quorum.CodeUnfinished && f.Subject == s.Local.Hostname: // the command prints it above the summary
		case f.Code == quorum.CodeLocked && s.HasInvalidCertificate(f.Subject): // an unlock would fail
		case s.IsOwnCause(f):
			ownStatus = max(ownStatus, f.Status)
		case isBeforeSetup && slices.Contains(endedBySetup, f.Code):
			setup.Effects = append(setup.Effects, f)
		default:
			findings = append(findings, f)
		}
	}
	isVerdict := func(f quorum.Finding) bool { return s.IsDiagnosed(f) && f.Status >= ownStatus }
	if len(s.Causes) > 0 && !slices.ContainsFunc(findings, isVerdict) {
		findings.Add(ownStatus, quorum.CodeCause, s.Local.Hostname, "dockerd on %s needs attention", host)
	}
	all := s.Incidents(findings)
	if isBeforeSetup {
		all = slices.Insert(all, 0, setup)
		slices.SortStableFunc(all, func(a, b health.Incident) int { return quorum.CompareUrgency(a.Finding, b.Finding) })
	}
	return s.ownCauseFirst(all)
}

// ownCauseFirst puts the reason why this manager is down before the outage that it sees, and makes it as severe.
func (s view) ownCauseFirst(all []health.Incident) []health.Incident {
	i := slices.IndexFunc(all, func(one health.Incident) bool { return s.keepsThisManagerDown(one.Finding) })
	if i < 0 {
		return all
	}
	own := all[i]
	for _, other := range all {
		if quorum.IsOutage(other.Code) && other.Status == quorum.StatusCritical {
			own.Status = other.Status
		}
	}
	return slices.Concat([]health.Incident{own}, all[:i], all[i+1:])
}

func (s view) keepsThisManagerDown(f quorum.Finding) bool {
	if f.Subject != s.Local.Hostname {
		return false
	}
	return f.Code == quorum.CodeLocked || f.Code == quorum.CodeDynamic || s.IsOwnInvalidCertificate(f)
}

// describe returns a problem and its effects. It leaves out the remedies that cannot work before the cause is fixed.
func (s view) describe(e entry) []advice {
	rows := []advice{{row: row{e.Status.String(), e.problem, styleOf(e.Status)}}}
	var effects []health.Incident
	for _, f := range e.Effects {
		if s.verbose || !s.repeats(e.Finding, f) {
			effects = append(effects, health.Incident{Finding: f})
		}
	}
	for _, effect := range s.entries(effects) {
		isHostUnusable := slices.Contains([]string{quorum.CodeNotSetUp, quorum.CodeCause, quorum.CodeDisk}, e.Code)
		canWait := effect.Runbook == "backup-failing" || effect.Code == quorum.CodeUnreachable || isHostUnusable
		isNeeded := !canWait && !e.steps.BeginsWith(effect.steps)
		one := advice{row: row{text: effect.problem}}
		if s.verbose || isNeeded {
			one.add(effect)
		}
		rows = append(rows, one)
	}
	return rows
}

// repeats reports whether an effect adds nothing to its cause and the facts.
func (s view) repeats(root, effect quorum.Finding) bool {
	isNodeFault := slices.Contains([]string{quorum.CodeNotSetUp, quorum.CodeAgent, quorum.CodeDataNode, quorum.CodeRestic}, root.Code)
	switch effect.Code {
	case quorum.CodeUnreachable, quorum.CodeEven:
		return root.Code == quorum.CodeStale
	case quorum.CodeAgent, quorum.CodeDataNode:
		return effect.Subject != "" && (s.IsUnreachable(effect.Subject) || effect.Subject == root.Subject)
	case quorum.CodeNoBackup, quorum.CodeUnprotected, quorum.CodeNoImageBackup: // the row Protected names the services
		return isNodeFault
	case quorum.CodeNoDataBackup:
		return isNodeFault && s.entryOf(health.Incident{Finding: effect}).onlyBacksUp()
	}
	return false
}

func (s view) nextStep(root entry) (rows []advice) {
	next := advice{row: row{label: "To do"}}
	next.add(s.withRunbook(root))
	if next.steps.HasCommand("--kit", "FILE") {
		next.text += " FILE is your recovery kit."
	}
	if next.text != "" {
		rows = append(rows, next)
	}
	if root.steps != nil && root.Runbook != "" && !s.IsDiagnosed(root.Finding) {
		rows = append(rows, advice{row: row{"Details", "swarmdr runbook " + root.Runbook, terminal.Plain}})
	}
	return rows
}

// withRunbook refers to the runbook if an entry has no steps.
func (s view) withRunbook(e entry) entry {
	if e.steps == nil && e.Runbook != "" && !s.IsDiagnosed(e.Finding) {
		e.steps = remedy.RunAfter("For the steps", remedy.Cmd("swarmdr runbook", e.Runbook))
	}
	return e
}

// add continues a row with the steps of an entry.
func (a *advice) add(e entry) {
	a.text = strings.TrimSpace(a.text + " " + e.todo())
	a.steps = a.steps.And(e.steps)
}

// isInProgress reports whether a finding describes work that continues without the operator.
func isInProgress(f quorum.Finding) bool {
	isQueued := f.Code == quorum.CodeNoDataBackup && f.Subject == ""
	return f.Status == quorum.StatusOK && (isQueued || f.Code == quorum.CodeWork)
}

func (s view) inProgress() []advice {
	var rows []row
	for _, f := range s.Problems {
		if isInProgress(f) {
			rows = append(rows, row{text: sentence(f.Subject, f.Text)})
		}
	}
	return withoutSteps(labelled("Under way", rows))
}

// advice is shown only if nothing more important is.
func (s view) advice() (rows []advice) {
	if s.Status != quorum.StatusOK && !s.verbose {
		return nil
	}
	var all []health.Incident
	for _, f := range s.Problems {
		if f.Status == quorum.StatusOK && !isInProgress(f) && !f.IsMargin() {
			all = append(all, health.Incident{Finding: f})
		}
	}
	for _, e := range s.entries(all) {
		one := advice{row: row{"advice", e.problem, terminal.Faint}}
		one.add(e)
		rows = append(rows, one)
	}
	return s.shorten(rows, "swarmdr status --verbose")
}

func (s view) configWarnings() (rows []advice) {
	for _, p := range s.ConfigWarnings {
		rows = append(rows, advice{row: row{"Config", p.String(), terminal.Warning}})
	}
	return s.shorten(rows, "swarmdr config check")
}

// shorten refers to a command for the end of a long list.
func (s view) shorten(rows []advice, command string) []advice {
	if more := len(rows) - maxListed; more > 1 && !s.verbose {
		return append(rows[:maxListed], advice{row: row{text: fmt.Sprintf("and %d more in `%s`", more, command)}})
	}
	return rows
}
