package status

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// maxListed is how many similar items are shown in full.
const maxListed = 3

// entry is an incident, or several with one remedy, in full sentences.
type entry struct {
	health.Incident
	problem string
	steps   remedy.Remedy
}

// todo returns the sentences of the steps, or "".
func (e entry) todo() string { return sentence(e.Subject, e.steps.OnScreen()) }

// onlyBacksUp reports whether a backup of the subject is the whole remedy.
func (e entry) onlyBacksUp() bool {
	return reflect.DeepEqual(e.steps, remedy.Run(backUp.With(e.Subject)))
}

var backUp = remedy.Cmd("swarmdr volume backup")

func (s view) entryOf(one health.Incident) entry {
	problem, steps := s.phrase(one.Finding)
	return entry{one, problem, steps}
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
		e := s.entryOf(one)
		key := kindOf(one.Finding)
		if s.verbose || one.Subject == "" {
			key += one.Text
		} else if count[key] <= maxListed {
			key += e.withoutSubject(e.todo())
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
		todo := s.entryOf(one).todo()
		i, found := first[todo]
		if found && all[i].Code != one.Code && all[i].Status == one.Status {
			all[i].Effects = slices.Concat(all[i].Effects, []quorum.Finding{one.Finding}, one.Effects)
			continue
		}
		if !found && todo != "" {
			first[todo] = len(all)
		}
		all = append(all, one)
	}
	return all
}

func kindOf(f quorum.Finding) string {
	return fmt.Sprintln(f.Code, f.Status, f.Runbook, f.Remedy.Programs())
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
		sameRemedy = sameRemedy && other.withoutSubject(other.todo()) == e.withoutSubject(e.todo())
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
	case sameRemedy && !strings.Contains(e.todo(), e.Subject):
	case sameRemedy && e.onlyBacksUp():
		e.steps = remedy.Run(backUp)
	case sameRemedy && len(group) <= maxListed:
		e.steps = e.steps.Say("Do the same for %s", s.list(subjects))
	default:
		e.steps = e.steps.Say("For the others, see %s", statusCommand.With("--verbose"))
	}
	return e
}
