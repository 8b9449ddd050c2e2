package status

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// maxListed is how many similar items are shown in full.
const maxListed = 3

// entry is an incident, or several with one remedy, in full sentences.
type entry struct {
	health.Incident
	problem, remedy string
}

// entries merges the incidents whose remedies differ only in the host or service. If there are many, it is enough that
// they need the same kind of command.
func (s view) entries(incidents []health.Incident) (all []entry) {
	count := map[string]int{}
	for _, one := range incidents {
		count[kindOf(one.Finding)]++
	}
	var keys []string
	groups := map[string][]entry{}
	for _, one := range incidents {
		e := entry{Incident: one}
		e.problem, e.remedy = s.phrase(one.Finding)
		key := kindOf(one.Finding)
		if s.verbose || one.Subject == "" {
			key += one.Text
		} else if count[key] <= maxListed {
			key += e.withoutSubject(e.remedy)
		}
		if groups[key] == nil {
			keys = append(keys, key)
		}
		groups[key] = append(groups[key], e)
	}
	for _, key := range keys {
		all = append(all, s.merge(groups[key]))
	}
	return all
}

// byRemedy makes an incident an effect of an earlier one that has another code and the same remedy.
func (s view) byRemedy(incidents []health.Incident) (all []health.Incident) {
	first := map[string]int{}
	for _, one := range incidents {
		_, remedy := s.phrase(one.Finding)
		i, found := first[remedy]
		if found && all[i].Code != one.Code && all[i].Status == one.Status {
			all[i].Effects = slices.Concat(all[i].Effects, []quorum.Finding{one.Finding}, one.Effects)
			continue
		}
		if !found && remedy != "" {
			first[remedy] = len(all)
		}
		all = append(all, one)
	}
	return all
}

var commandName = regexp.MustCompile("`[a-z]+( [a-z]+){1,2}")

func kindOf(f quorum.Finding) string {
	return fmt.Sprintln(f.Code, f.Status, f.Runbook, commandName.FindAllString(f.Text, -1))
}

func (e entry) withoutSubject(text string) string { return strings.ReplaceAll(text, e.Subject, "") }

func (s view) merge(group []entry) entry {
	e, rest := group[0], group[1:]
	if len(rest) == 0 || e.Subject == "" {
		return e
	}
	var subjects, problems []string
	sameProblem, sameRemedy := true, true
	for _, other := range rest {
		e.Effects = slices.Concat(e.Effects, other.Effects)
		problems = append(problems, other.problem)
		if !slices.Contains(subjects, other.Subject) {
			subjects = append(subjects, other.Subject)
		}
		sameProblem = sameProblem && other.withoutSubject(other.problem) == e.withoutSubject(e.problem)
		sameRemedy = sameRemedy && other.withoutSubject(other.remedy) == e.withoutSubject(e.remedy)
	}
	switch {
	case sameProblem:
		e.problem += " The same applies to " + s.list(subjects) + "."
	case len(group) <= maxListed:
		e.problem += " " + strings.Join(problems, " ")
	default:
		e.problem += " There are similar findings for " + s.list(subjects) + "."
	}
	switch {
	case sameRemedy && !strings.Contains(e.remedy, e.Subject):
	case sameRemedy && e.remedy == backUpRemedy(e.Subject):
		e.remedy = "Run `swarmdr volume backup`."
	case sameRemedy && len(group) <= maxListed:
		e.remedy += " Do the same for " + s.list(subjects) + "."
	default:
		e.remedy = join(e.remedy, "For the others, see `swarmdr status --verbose`.")
	}
	return e
}

func backUpRemedy(service string) string { return "Run `swarmdr volume backup " + service + "`." }
