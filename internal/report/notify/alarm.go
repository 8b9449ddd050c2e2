package notify

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

const (
	maxNames      = 5
	statusCommand = "swarmdr status"
)

// describe returns the lines of an alarm: the problem, the hosts or services concerned, and one command.
func (f finding) describe(r *health.Report) (lines []string) {
	lines = strings.Split(f.text, "\n")
	if f.Status != quorum.StatusOK {
		lines[0] = f.Status.String() + ": " + lines[0]
	}
	lines = append(lines, f.concerned(r, strings.Join(lines, " "))...)
	if consequences := r.Consequences(f.Finding); consequences != "" {
		lines = append(lines, "Its consequences get no alarm of their own: "+consequences+".")
	}
	if f.missedSlots > 0 { // status does not show why
		return append(lines, runLine(r.Local.Hostname, "journalctl -e -u swarmdr"))
	}
	step := r.FirstStep(f.Finding)
	return append(lines, runLine(step.Host, step.Line()))
}

func runLine(host, command string) string {
	return "On " + cmp.Or(host, "a manager") + ", run: sudo " + command
}

// alarmText leaves out the commands, because an alarm may be hours old when somebody reads it.
func alarmText(f quorum.Finding) string {
	return remedy.Say("%s", f.Description()).And(f.Remedy.WithoutCommands()).String()
}

// concerned returns sentences with the hosts and the services that text does not name.
func (f finding) concerned(r *health.Report, text string) []string {
	among := func(codes ...string) bool { return slices.Contains(codes, f.Code) }
	down := managersWith(r, "unreachable")
	d := r.Diagnose()
	switch {
	case among(quorum.CodeHostReplaced):
		return nil
	case among(quorum.CodeUnreachable):
		return slices.Concat(describeRunning(d), dataOn(r, text, hostnames(down)...))
	case among(quorum.CodeLost, quorum.CodeNoMargin, quorum.CodeZoneNow) && len(down) > 0:
		unreachable := []string{describeUnreachable(down) + "."}
		return slices.Concat(unreachable, describeRunning(d), describeOtherSide(r, d), dataOn(r, text, hostnames(down)...))
	case among(quorum.CodeUnchecked):
		return affected(hostnames(managersWith(r, "unknown")))
	case !f.swarm:
		return []string{"Seen on manager " + r.Local.Hostname + "."}
	case among(quorum.CodeDataNode, quorum.CodeRestic) && f.Subject != "":
		return dataOn(r, text, f.Subject)
	}
	managers := hostnames(r.Quorum.Managers)
	services := servicesWith(r, func(b health.DataBackup) bool { return b.Requested })
	isAboutStore := strings.Contains(f.Subject, "://")
	switch {
	case f.Subject != "" && !isAboutStore, among(quorum.CodeUnprotected, quorum.CodeNoImageBackup):
		return nil
	case slices.ContainsFunc(slices.Concat(managers, services), isNamedIn(text)):
		return nil
	case quorum.TraitsOf(f.Code).IsAboutData && len(services) > 0:
		return []string{"This may affect the backups of " + words.ListSome(services, maxNames) + "."}
	}
	return affected(managers)
}

func describeRunning(d reach.Diagnosis) []string {
	if problem, _ := reach.Explain(d.Absent()...); problem != "" {
		return []string{problem + "."}
	}
	return nil
}

func describeOtherSide(r *health.Report, d reach.Diagnosis) []string {
	switch {
	case r.Quorum.HasQuorum || !d.MayBeCutOff():
		return nil
	case r.Partition != nil:
		return []string{r.Partition.Describe(r.Local.Hostname) + ". Check the network."}
	}
	return []string{"If they run, they may still have a quorum, so check there first."}
}

func affected(managers []string) []string {
	if len(managers) == 0 {
		return nil
	}
	return []string{"This affects " + words.Plural(len(managers), "manager ", "the managers ") + words.ListSome(managers, maxNames) + "."}
}

// dataOn returns a sentence about the services with data on the hosts, unless text names them all.
func dataOn(r *health.Report, text string, hosts ...string) []string {
	services := servicesWith(r, func(b health.DataBackup) bool { return slices.Contains(hosts, b.Hostname) && !b.OnShare })
	if len(slices.DeleteFunc(slices.Clone(services), isNamedIn(text))) == 0 {
		return nil
	}
	return []string{"Services with data on " + words.Plural(len(hosts), hosts[0], "these hosts") + ": " + words.ListSome(services, maxNames) + "."}
}

func isNamedIn(text string) func(name string) bool {
	fields := strings.Fields(text)
	return func(name string) bool {
		return slices.ContainsFunc(fields, func(word string) bool { return strings.Trim(word, ".,:;()") == name })
	}
}

func servicesWith(r *health.Report, fits func(health.DataBackup) bool) (names []string) {
	for _, b := range r.Data.All() {
		if fits(b) {
			names = append(names, b.Service)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func managersWith(r *health.Report, want string) []health.Member {
	return slices.DeleteFunc(slices.Clone(r.Quorum.Managers), func(m health.Member) bool { return m.Reach != want })
}

// managerNamed returns the zero value if no manager has that name.
func managerNamed(r *health.Report, name string) health.Member {
	if i := slices.Index(hostnames(r.Quorum.Managers), name); i >= 0 {
		return r.Quorum.Managers[i]
	}
	return health.Member{}
}

func hostnames(managers []health.Member) (names []string) {
	for _, m := range managers {
		names = append(names, cmp.Or(m.Hostname, m.NodeID))
	}
	return names
}

func describeUnreachable(managers []health.Member) string {
	names := hostnames(managers)
	for i, m := range managers {
		if addr, _, err := net.SplitHostPort(m.Addr); err == nil {
			names[i] += " (" + addr + ")"
		}
	}
	return words.List(names) + words.Plural(len(names), " is", " are") + " unreachable"
}
