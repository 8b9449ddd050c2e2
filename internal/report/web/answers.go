package web

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// answer is one of the three questions on the first screen.
type answer struct {
	Question, Grade string
	Short           string // such as "Yes."
	Lines           []line // the first continues Short
	Runbooks        []link
}

// fault is the problem that the banner shows.
type fault struct {
	code     string
	grade    string
	headline string
	remedy   []line
	runbooks []string // the one that `swarmdr status` names comes first
}

// faultOf picks the problem to headline. A swarm without a quorum or a leader comes first, then
// whatever keeps this manager down, then the worst finding.
func faultOf(r *health.Report, problems []problem) fault {
	q := r.Quorum
	var root quorum.Finding
	if all := r.Incidents(r.Problems()); len(all) > 0 {
		root = all[0].Finding
	}
	first := cmp.Or(ownCause(r).Runbook, root.Runbook)
	f := fault{grade: gradeOf(q.Status), headline: sentence(text(q.Sentence))}
	p, found := worstProblem(problems, root.Code, first)
	switch {
	case found && (f.grade != unknown || p.Status >= quorum.StatusCritical):
		headline := sentenceAbout(p.Subject, text(cmp.Or(p.Brief, p.Headline()))) // the first answer has the counts
		f = fault{code: p.Code, grade: p.Status.String(), headline: headline, runbooks: []string{first, p.Runbook}}
		if rest := remedy.Verbatim(p.Detail).And(p.Remedy); len(rest) > 0 {
			f.remedy = []line{{Text: sentence(text(rest.String()))}}
		}
	case f.grade == ok:
		f.headline = "No problems found."
	}
	if c := ownCause(r); c.Text != "" && quorum.IsOutage(f.code) {
		f.remedy = []line{{Text: sentenceAbout(c.Subject, text(c.Text))}}
	}
	return f
}

// ownCause returns why this manager is down, or the zero value.
func ownCause(r *health.Report) quorum.Finding {
	if len(r.Local.Causes) == 0 {
		return quorum.Finding{}
	}
	return r.Local.Causes[0]
}

// worstProblem ignores advice. Among equally severe problems it prefers a missing quorum, and then
// one with the code and the runbook of the root cause. A missing margin is usually the effect of another problem.
func worstProblem(problems []problem, code, runbook string) (problem, bool) {
	if len(problems) == 0 || problems[0].Status == quorum.StatusOK {
		return problem{}, false
	}
	for _, preferred := range []func(problem) bool{
		func(p problem) bool { return quorum.IsOutage(p.Code) },
		func(p problem) bool { return p.Runbook == runbook && p.Code == code && code != quorum.CodeNoMargin },
		func(p problem) bool { return p.Runbook == runbook && p.Code != quorum.CodeNoMargin },
	} {
		if i := slices.IndexFunc(problems, func(p problem) bool { return p.Status == problems[0].Status && preferred(p) }); i >= 0 {
			return problems[i], true
		}
	}
	return problems[0], true
}

// sentenceAbout is sentence, but keeps the case of a leading host or program name.
func sentenceAbout(subject, s string) string {
	if (subject != "" && strings.HasPrefix(s, subject)) || strings.HasPrefix(s, "dockerd") || strings.HasPrefix(s, "swarmdr") {
		return strings.TrimSuffix(s, ".") + "."
	}
	return sentence(s)
}

func quorumAnswer(r *health.Report, f fault) answer {
	q := r.Quorum
	a := answer{Question: "Is the quorum safe?", Lines: []line{{Text: sentence(text(q.Sentence))}}}
	has := func(code string) bool {
		return slices.ContainsFunc(q.Findings, func(f quorum.Finding) bool { return f.Code == code })
	}
	switch {
	case q.Voters == 0 || (!q.HasQuorum && q.Reachable+q.Unchecked >= q.Majority):
		a.Grade = unknown
		a.Short = "Unknown."
	case (has(quorum.CodeLost) || has(quorum.CodeNoLeader)) && r.Diagnose().MayBeCutOff():
		a.Grade = critical
		a.Short = "Not from here."
		a.Lines = append(a.Lines, line{Text: "The other managers may still have one, so check there first."})
	case !q.HasQuorum || (has(quorum.CodeNoLeader) && q.Status == critical):
		a.Grade = critical
		a.Short = "No."
	case q.SingleManager:
		a.Grade = ok
		a.Short = "Yes, with no redundancy."
	case q.MayFail == 0 || has(quorum.CodeNoLeader):
		a.Grade = warning
		a.Short = "At risk."
	default:
		a.Grade = ok
		a.Short = "Yes."
	}
	if problem, _ := reach.Explain(r.Diagnose().Voters(reach.In(reach.Blocked, reach.Moved))...); problem != "" {
		a.Lines = append(a.Lines, line{Text: text(problem) + "."})
	}
	if q.Voters > 0 && (quorum.IsOutage(f.code) || a.Lines[0].Text == f.headline) {
		a.Lines[0].Text = fmt.Sprintf("%d of %s reachable, %d needed.", q.Reachable, count(q.Voters, "manager"), q.Majority)
	}
	return a
}

// recoveryAnswer states what a recovery from the stores would reach if all managers were lost.
func (c clock) recoveryAnswer(r *health.Report, problems []problem, f fault) answer {
	a := c.recoveryPoint(r)
	a.Question = "Can I recover, and to when?"
	i := slices.IndexFunc(problems, func(p problem) bool { return p.Status != quorum.StatusOK && quorum.TraitsOf(p.Code).RisksRecovery })
	services := r.Protection()
	isGood := a.Grade == ok
	switch {
	case isGood && len(health.ServicesIn(services, health.Unprotected)) > 0:
		a.Grade = warning
		a.Short = "Only in part,"
	case isGood && i >= 0:
		a.Grade = warning
		a.Short = "Probably,"
		risk := "See the problem above."
		if p := problems[i]; p.Code != f.code {
			risk = sentenceAbout(p.Subject, text(p.Headline()))
		}
		a.Lines = append(a.Lines, line{Text: risk})
	}
	a.Lines = append(a.Lines, c.serviceLines(services, r.Data)...)
	if f.code == quorum.CodeLost {
		a.Lines = append(a.Lines, line{Text: "A surviving manager may have newer state.", Quiet: true})
	}
	return a
}

// serviceLines summarize the section about the services.
func (c clock) serviceLines(all []health.Protection, d *health.DataBackups) (lines []line) {
	var oldest time.Time
	for _, p := range all {
		if p.State == health.Protected && !p.At.IsZero() && (oldest.IsZero() || p.At.Before(oldest)) {
			oldest = p.At
		}
	}
	if len(all) > 0 {
		summary := line{Text: fmt.Sprintf("Protected: %d of %s.", len(health.ServicesIn(all, health.Protected)), count(len(all), "service"))}
		if !oldest.IsZero() {
			summary.Text, summary.When = summary.Text+" The oldest data is from", c.when(oldest)
		}
		lines = append(lines, summary)
	}
	add := func(label string, names []string, quiet bool) {
		if len(names) > 0 {
			lines = append(lines, line{Text: label + ": " + text(listHosts(names)) + ".", Quiet: quiet})
		}
	}
	add("Not protected", health.ServicesIn(all, health.Unprotected), false)
	add("Not known", health.ServicesIn(all, health.NotKnown), false)
	add("Excluded", health.ServicesIn(all, health.Excluded), true)
	if d != nil {
		add("Not recovered, because outside the swarm", d.Outside, true)
	}
	return lines
}

func (c clock) recoveryPoint(r *health.Report) answer {
	good := slices.DeleteFunc(slices.Clone(r.Snapshots), health.Snapshot.IsBad)
	reply := func(grade, short string, lines ...line) answer {
		return answer{Grade: grade, Short: short, Lines: lines}
	}
	switch {
	case len(good) > 0:
	case r.SnapshotsError != "":
		return reply(unknown, "Unknown.", line{Text: "A store cannot be read."})
	case len(r.Snapshots) > 0:
		return reply(critical, "Not from the newest snapshot.", line{Text: "It failed verification. An older one may be usable."})
	case r.SnapshotsAt.IsZero():
		return reply(unknown, "Unknown.", line{Text: "The stores have not been listed yet."})
	case r.HasOtherTimeline():
		return reply(warning, "Only to another timeline.", line{Text: "No store has a snapshot of the current one."})
	default:
		return reply(critical, "Not from a backup.", line{Text: "No store has a snapshot of this swarm."})
	}
	newest := slices.MaxFunc(good, func(a, b health.Snapshot) int { return a.At.Compare(b.At) })
	snapshot := line{Text: "to the snapshot of", When: c.when(newest.At)}
	s := r.WorstShipping()
	if s == nil {
		return reply(ok, "Yes,", snapshot)
	}
	failsWithoutBacklog := s.Error != "" && s.Unshipped == 0
	hasShippedNothing := s.Index == 0 && s.Unshipped > 0
	switch {
	case s.Displaced:
		return reply(critical, "Only with --timeline.", line{Text: "The store has another live timeline."})
	case s.Unverified || failsWithoutBacklog || hasShippedNothing:
		return reply(warning, "Yes, at least", snapshot, line{Text: "Later writes may be missing."})
	case s.Unshipped == 0:
		return reply(ok, "Yes,", line{Text: "up to the last write."})
	default:
		return reply(s.Status().String(), "Yes,", line{Text: "up to", When: c.when(r.At.Add(-s.Unshipped))})
	}
}

func actionAnswer(f fault) answer {
	a := answer{Question: "What should I do?", Lines: f.remedy}
	for _, runbook := range f.runbooks {
		if l := runbookLink(runbook); runbook != "" && !slices.Contains(a.Runbooks, l) {
			a.Runbooks = append(a.Runbooks, l)
		}
	}
	switch {
	case f.grade == ok:
		a.Grade = ok
		a.Short = "Nothing."
	case len(a.Lines)+len(a.Runbooks) == 0:
		a.Lines = []line{{Text: "Run `swarmdr status` on this manager for details."}}
	}
	return a
}

// staleAnswers withdraws the answers of a report that is out of date.
func staleAnswers(quorum, recovery answer) []answer {
	for _, a := range []*answer{&quorum, &recovery} {
		if len(a.Lines) > 0 {
			a.Lines[0].Text = "Last report: " + a.Short + " " + a.Lines[0].Text
		}
		a.Grade = unknown
		a.Short = "Unknown."
	}
	check := fault{grade: unknown, remedy: []line{{Text: "Run `systemctl status swarmdr` on this manager."}}, runbooks: []string{"agent-down"}}
	return []answer{quorum, recovery, actionAnswer(check)}
}
