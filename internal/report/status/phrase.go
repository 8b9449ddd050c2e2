package status

import (
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// phrase returns what is wrong, as sentences, and what to do.
func (s view) phrase(f quorum.Finding) (problem string, steps remedy.Remedy) {
	return sentence(f.Subject, s.describeProblem(f)), s.whereToRun(f, f.Remedy).And(f.Remedy)
}

// describeProblem adds what only this report knows, and leaves out what other rows show.
func (s view) describeProblem(f quorum.Finding) string {
	down := s.Unreachable()
	d := s.Diagnose()
	switch {
	case f.Code == quorum.CodeUnreachable && len(down) > 0:
		problem := s.describeUnreachable(withoutThisHost(down, d))
		if why, _ := reach.Explain(d.Voters(reach.In(reach.Moved, reach.DiskFailed))...); why != "" && s.Quorum.HasQuorum { // otherwise the cause says so
			problem += ". " + why
		}
		return problem
	case f.Code == quorum.CodeNoMargin:
		return "One more failure of a manager can stop the swarm's API"
	case f.Code == quorum.CodeLost && d.MayBeCutOff():
		return s.describeIsolation()
	case f.Code == quorum.CodeNoLeader && d.MayBeCutOff():
		return "This manager is unreachable at its address, so it knows no leader. The managers that answer are a majority, and may have one"
	case f.Code == quorum.CodeLost && s.Quorum.Voters > 1:
		return "The swarm has lost its quorum, so it cannot deploy services or replace failed tasks"
	case f.Brief != "" && (f.IsMargin() || !s.verbose): // the row Quorum has the counts
		return f.Brief
	}
	return f.Description()
}

// whereToRun names the other managers that have the data of a service, if this one cannot reach it for lack of agents.
func (s view) whereToRun(f quorum.Finding, steps remedy.Remedy) remedy.Remedy {
	restores := steps.HasCommand("swarmdr", "volume", "restore")
	needsFiles := restores || steps.HasCommand("swarmdr", "volume", "backup")
	if s.Scheduler != health.ByCron || !needsFiles {
		return nil
	}
	var hosts []string
	for _, m := range s.Quorum.Managers {
		if slices.ContainsFunc(s.Data.All(), func(b health.DataBackup) bool { return b.Service == f.Subject && b.NodeID == m.NodeID }) {
			hosts = append(hosts, m.Hostname)
		}
	}
	if len(hosts) == 0 || slices.Equal(hosts, []string{s.Local.Hostname}) {
		return nil
	}
	if len(hosts) > 1 && restores { // it must not be repeated on each
		return remedy.Say("Do this on the manager that needs the data")
	}
	return remedy.Say("Do this on %s, where the data is", words.List(hosts))
}

func (s view) describeIsolation() string {
	if s.Partition != nil {
		return s.Partition.Describe("this manager") + ". Check the network (port 2377/tcp), and start no recovery while they run"
	}
	return "This manager cannot reach a majority of the managers, so check there first. " +
		"Unless they still have a quorum, the swarm cannot deploy services or replace failed tasks"
}

var statusCommand = remedy.Cmd("swarmdr status")

// withoutThisHost leaves it in a list of its own.
func withoutThisHost(hosts []string, d reach.Diagnosis) []string {
	if len(hosts) == 1 {
		return hosts
	}
	return slices.DeleteFunc(slices.Clone(hosts), func(name string) bool { return name == d.Self.Name })
}

func (s view) describeUnreachable(hosts []string) string {
	n := len(hosts)
	text := words.Plural(n, "Manager ", "Managers ") + words.List(hosts) + words.Plural(n, " is", " are") + " unreachable"
	var services []string
	for _, b := range s.Data.All() {
		if slices.Contains(hosts, b.Hostname) && !b.OnShare && !slices.Contains(services, b.Service) {
			services = append(services, b.Service)
		}
	}
	if len(services) > 0 {
		text += words.Plural(n, ", and has", ", and have") + " the data of " + s.list(services)
	}
	return text
}

// commonWord matches a first word that is not the name of a host, a service or a program.
var commonWord = regexp.MustCompile(`^(a|all|an|another|earlier|losing|no|node|notifications|port|rolling|services?|the|there|this|with) `)

func sentence(subject, text string) string {
	if text == "" {
		return ""
	}
	if commonWord.MatchString(text) && !strings.HasPrefix(text, subject+" ") {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return strings.TrimSuffix(text, ".") + "."
}
