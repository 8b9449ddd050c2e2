package web

import (
	"net/url"
	"slices"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

const (
	runbooks    = "runbooks/" // see RunbookPattern
	maxFindings = 100
	maxHosts    = 7 // named in one line
)

// problem is one finding, or the same finding on several managers.
type problem struct {
	quorum.Finding
	members []quorum.Finding // empty unless the problem groups several findings
}

// problemsOf returns what `swarmdr status` reports, the worst first, with one entry for a finding
// that several managers share.
func problemsOf(r *health.Report) []problem {
	all := r.Problems()
	type key struct {
		code, runbook string
		status        quorum.Status
	}
	groups := map[key][]quorum.Finding{}
	for _, f := range all {
		if k := (key{f.Code, f.Runbook, f.Status}); f.Subject != "" && quorum.TraitsOf(f.Code).GroupTitle != "" {
			groups[k] = append(groups[k], f)
		}
	}
	var problems []problem
	for _, f := range all {
		members := groups[key{f.Code, f.Runbook, f.Status}]
		hosts := subjects(members)
		switch {
		case f.Subject == "" || len(hosts) < 2:
			problems = append(problems, problem{Finding: nameUnreachable(f, r.Quorum)})
		case f.Is(members[0]):
			f = f.WithProblem(quorum.TraitsOf(f.Code).GroupTitle + " " + listHosts(hosts))
			problems = append(problems, problem{f, members})
		}
	}
	return problems
}

func subjects(all []quorum.Finding) (hosts []string) {
	for _, f := range all {
		if !slices.Contains(hosts, name(f.Subject)) {
			hosts = append(hosts, name(f.Subject))
		}
	}
	return hosts
}

func listHosts(hosts []string) string { return words.ListSome(hosts, maxHosts) }

// nameUnreachable replaces the count of unreachable managers with their names.
func nameUnreachable(f quorum.Finding, q health.Quorum) quorum.Finding {
	if f.Code != quorum.CodeUnreachable {
		return f
	}
	var hosts []string
	for _, m := range q.Managers {
		if m.Reach == "unreachable" {
			hosts = append(hosts, hostOf(m))
		}
	}
	if len(hosts) > 0 {
		f = f.WithProblem(listHosts(hosts) + words.Plural(len(hosts), " is", " are") + " unreachable")
		f.Subject = hosts[0]
	}
	return f
}

// finding is a problem as the page lists it.
type finding struct {
	Grade, Word, Code string
	Text              line
	Details           []line // one for each manager
	Runbook           link
}

type link struct{ Name, URL string }

func runbookLink(runbook string) link {
	if runbook == "" {
		return link{}
	}
	return link{name(runbook), runbooks + url.PathEscape(runbook)}
}

// findings also returns how many problems are left out.
func findings(all []problem) (shown []finding, more int) {
	more = max(len(all)-maxFindings, 0)
	for _, p := range all[:len(all)-more] {
		f := finding{Grade: p.Status.String(), Word: p.Status.String(), Text: line{Text: text(p.Text)}, Code: name(p.Code), Runbook: runbookLink(p.Runbook)}
		if p.Status == quorum.StatusOK {
			f.Grade = "info"
			f.Word = "advice"
		}
		for _, m := range p.members[:min(len(p.members), maxRows)] {
			f.Details = append(f.Details, line{Text: text(m.Text)})
		}
		shown = append(shown, f)
	}
	return shown, more
}
