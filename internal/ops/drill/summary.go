package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// maxPassedNames limits the services without a problem that the summary names.
const maxPassedNames = 5

// Summary is the short form of a report. Unlike Text, it only counts what has passed. Its texts are not escaped.
type Summary struct {
	Verdict string
	// Problems end with what to do.
	Problems, Facts []Row
}

// Row is a text and its label.
type Row struct{ Label, Text string }

// Summary shortens the report. hint is the remedy for the drill's error, or "".
func (r *Report) Summary(hint string) Summary {
	verdict := failed + r.Error
	if r.OK {
		verdict = fmt.Sprintf(verified+"the swarm can be recovered%s. The recovery took %s.", r.condition(), units.Seconds(r.Recovery()))
	}
	problems := section{Report: r}
	problems.addFailures()
	problems.addWarnings()
	problems.addTasks(hint)
	facts := section{Report: r}
	facts.addPassed()
	facts.addInputs()
	return Summary{verdict, problems.rows, facts.rows}
}

type section struct {
	*Report
	rows []Row
}

// field adds no row for an empty text.
func (s *section) field(label, text string) {
	if text != "" {
		s.rows = append(s.rows, Row{label, text})
	}
}

// remark is a text about a service. If it has a state, such as "at risk", the text is the reason for that state.
type remark struct{ subject, state, text string }

// about formats the remark for all subjects that share it. The text is in the singular.
func (r remark) about(subjects []string) string {
	reason := strings.TrimSuffix(r.text, ".") + "."
	kind := words.Plural(len(subjects), "Service", "Services")
	if slices.ContainsFunc(subjects, func(name string) bool { return workload.ParseSubject(name).Kind == workload.IncludedSubject }) {
		kind = words.Plural(len(subjects), "The included data", "The services or included data")
	}
	switch {
	case r.state == "" && len(subjects) == 1:
		return r.subject + ": " + r.text
	case r.state == "":
		return "For each of " + words.List(subjects) + ": " + r.text
	case len(subjects) == 1:
		return fmt.Sprintf("%s %s is %s, because %s", kind, r.subject, r.state, reason)
	}
	return fmt.Sprintf("%s %s are %s, each because %s", kind, words.List(subjects), r.state, reason)
}

// remarks adds each text once, after all its subjects.
func (s *section) remarks(label string, all []remark) {
	subjects := map[string][]string{}
	for _, r := range all {
		subjects[r.state+r.text] = append(subjects[r.state+r.text], r.subject)
	}
	for _, r := range all {
		if names := subjects[r.state+r.text]; names != nil {
			s.field(label, r.about(slices.Compact(names)))
			delete(subjects, r.state+r.text)
		}
	}
}

func (s *section) addFailures() {
	var all []remark
	for _, one := range s.Started {
		if one.Result == health.Failed {
			all = append(all, remark{subject: one.Service, text: one.Reason})
		}
	}
	for _, v := range s.Volumes {
		if v.Error != "" {
			all = append(all, remark{subject: workload.ParseSubject(v.Service).Describe() + " on " + cmp.Or(v.Hostname, "no node"), text: v.Error})
		}
	}
	isInVerdict := func(r remark) bool { return strings.Contains(s.Error, r.subject+": "+r.text) }
	s.remarks("critical", slices.DeleteFunc(slices.Clone(all), isInVerdict))
	for _, p := range s.Phases {
		if p.Error != "" && len(all) == 0 {
			s.field("critical", fmt.Sprintf("It failed in the phase %q: %s.", p.Name, p.Text))
		}
	}
	var lost []string
	for _, c := range s.Compared {
		lost = append(lost, c.Lost...)
	}
	slices.Sort(lost)
	s.field("critical", words.ListSome(lost, maxDataLines))
}

func (s *section) addWarnings() {
	s.field("warning", s.Caution)
	var all []remark
	hasFailed := map[string]bool{}
	for _, one := range s.Started {
		hasFailed[one.Service] = one.Result == health.Failed
		if one.Result == health.NotTested {
			all = append(all, remark{one.Service, "not tested", one.Reason})
		}
		for _, text := range one.Cautions {
			all = append(all, remark{subject: one.Service, text: text})
		}
	}
	for _, v := range s.Volumes {
		hasFailed[v.Service] = hasFailed[v.Service] || v.Error != ""
		for _, text := range v.Cautions {
			all = append(all, remark{subject: v.Service, text: text})
		}
	}
	for _, v := range s.AtRisk {
		if !hasFailed[v.Service] {
			all = append(all, remark{v.Service, "at risk", v.Reason})
		}
	}
	for _, d := range s.dataWithoutBackup() {
		all = append(all, remark{d.Service, "at risk", "its data has no backup, so a recovery does not restore it"})
	}
	s.remarks("warning", all)
	if s.Services != nil && s.Services.Serious() {
		s.field("warning", "The snapshot has "+s.Services.String()+".")
	}
}

func (s *section) addTasks(hint string) {
	if hint != "" {
		s.field("To do", strings.ToUpper(hint[:1])+strings.TrimSuffix(hint[1:], ".")+".")
	}
	if len(s.dataWithoutBackup()) > 0 {
		s.field("To do", "To back up all data, on each host, run `swarmdr setup --volumes all`.")
	} else if s.OK && len(s.AtRisk) > 0 {
		s.field("To do", "For the remedies, on a manager, run `swarmdr status`.")
	}
	if s.OK && len(s.Volumes)+len(s.Started) == 0 && len(s.BackedUp) > 0 {
		s.field("To do", "To test the backups of the data too, add --volumes or --services.")
	}
}

func (s *section) addPassed() {
	s.field("Untested", strings.Join(s.NotCovered, "; "))
	var total, restored int
	for _, c := range s.Compared {
		total += c.Snapshot
		restored += c.Same + c.Newer
	}
	if total > 0 {
		s.field("Objects", fmt.Sprintf("%d of %d restored", restored, total))
	}
	s.addPassedServices()

	var names []string
	var bytes int64
	for _, v := range s.Volumes {
		if v.Error == "" {
			names = append(names, workload.ParseSubject(v.Service).Owner())
			bytes += v.Bytes
		}
	}
	if len(names) > 0 {
		slices.Sort(names)
		s.field("Backups", fmt.Sprintf("restored and verified %s of %s", units.Size(bytes), words.ListSome(slices.Compact(names), maxPassedNames)))
	}
}

func (s *section) addPassedServices() {
	var passed []string
	var age time.Duration
	unchecked := 0
	for _, one := range s.Started {
		if one.Result != health.Passed {
			continue
		}
		passed = append(passed, one.Service)
		age = max(age, time.Duration(one.DataAgeMS)*time.Millisecond)
		if !one.Checked {
			unchecked++
		}
	}
	if len(passed) == 0 {
		return
	}
	text := words.ListSome(passed, maxPassedNames) + " passed"
	if age > 0 {
		text += ", with data up to " + units.DescribeAge(age) + " old"
	}
	if unchecked > 0 {
		text += "; " + words.Count(unchecked, "has", "have") + " no check command"
	}
	s.field("Services", text)
}

func (s *section) addInputs() {
	if s.Snapshot != "" {
		s.field("Snapshot", fmt.Sprintf("of %s from %s; %s", s.Hostname, units.Time(s.Created), s.describeSignature()))
	}
	s.field("Timeline", s.Timeline)
	if s.Replayed != nil {
		s.field("Replayed", s.Replayed.String())
	}
	s.field("Store", s.Store)
	if s.Kind != "" {
		s.field("Used", "the "+strings.Join(append([]string{s.Kind}, s.ReliedOn...), "; "))
	}
	s.field("Drill", fmt.Sprintf("took %s on %s; --verbose prints the whole report", units.Seconds(s.Took()), s.Host))
}
