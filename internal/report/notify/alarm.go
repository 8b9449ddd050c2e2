package notify

import (
	"cmp"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

const (
	maxNames      = 5
	statusCommand = "swarmdr status"
)

// describe returns the lines of an alarm: the problem, the hosts or services concerned, and one command.
func (f finding) describe(r *health.Report) (lines []string) {
	for line := range strings.SplitSeq(f.text, "\n") {
		lines = append(lines, withoutRemedy(line))
	}
	lines = append(lines, f.concerned(r, strings.Join(lines, " "))...)
	return append(lines, runLine(f.nextStep(r)))
}

func runLine(host, command string) string {
	return "On " + cmp.Or(host, "a manager") + ", run: sudo " + command
}

// withoutRemedy cuts a text before the first further sentence with a command. It keeps the warnings against a command.
func withoutRemedy(text string) string {
	sentences := strings.Split(text, ". ")
	kept := sentences[0]
	isRemedy := false
	for _, s := range sentences[1:] {
		isRemedy = isRemedy || strings.Contains(s, "`")
		if !isRemedy || strings.Contains(s, "not run `") {
			kept += ". " + s
		}
	}
	return kept
}

var (
	// haveSimpleRemedy are the codes whose command is harmless, and whose text quotes no output of another program.
	haveSimpleRemedy = []string{
		quorum.CodeNotSetUp, quorum.CodeDisabled, quorum.CodeNoKit, quorum.CodeSigner, quorum.CodeKeyWrong, quorum.CodeOutdated, quorum.CodeDataStale,
	}
	// simpleRemedy matches a text that ends with its only command, which has no condition and no placeholder.
	simpleRemedy = regexp.MustCompile("^[^`]*\\. Run `([-a-z0-9_. ]+)`(?: on (\\S+))?$")
	// diagnosedOnSubject are the codes for which status shows more on the affected host.
	diagnosedOnSubject = []string{quorum.CodeCause, quorum.CodeUnfinished, quorum.CodeLocked, quorum.CodeDisk}
)

// nextStep leaves each choice between remedies to status, because an alarm may be hours old when somebody reads it.
func (f finding) nextStep(r *health.Report) (host, command string) {
	remedy := simpleRemedy.FindStringSubmatch(f.text)
	switch {
	case remedy != nil && slices.Contains(haveSimpleRemedy, f.code):
		return cmp.Or(remedy[2], r.Local.Hostname), remedy[1]
	case f.code == quorum.CodeHostReplaced:
		_, host, _ = strings.Cut(f.text, "`"+statusCommand+"` on ")
		return host, statusCommand
	case slices.Contains(diagnosedOnSubject, f.code):
		return f.subject, statusCommand
	case strings.HasPrefix(f.key, missing): // status does not show why
		return r.Local.Hostname, "journalctl -e -u swarmdr"
	}
	return r.Local.Hostname, statusCommand
}

// concerned returns sentences with the hosts and the services that text does not name.
func (f finding) concerned(r *health.Report, text string) []string {
	among := func(codes ...string) bool { return slices.Contains(codes, f.code) }
	down := managersWith(r, "unreachable")
	switch {
	case among(quorum.CodeHostReplaced):
		return nil
	case among(quorum.CodeUnreachable):
		return dataOn(r, text, hostnames(down)...)
	case among(quorum.CodeLost) && r.MayBeCutOff():
		return append([]string{describeUnreachable(down) + ".", describeOtherSide(r)}, dataOn(r, text, hostnames(down)...)...)
	case among(quorum.CodeLost, quorum.CodeNoMargin, quorum.CodeZoneNow) && len(down) > 0:
		return append([]string{describeUnreachable(down) + "."}, dataOn(r, text, hostnames(down)...)...)
	case among(quorum.CodeUnchecked):
		return affected(hostnames(managersWith(r, "unknown")))
	case !f.swarm:
		return []string{"Seen on manager " + r.Local.Hostname + "."}
	case among(quorum.CodeDataNode, quorum.CodeRestic) && f.subject != "":
		return dataOn(r, text, f.subject)
	}
	managers := hostnames(r.Quorum.Managers)
	services := servicesWith(r, func(b health.DataBackup) bool { return b.Requested })
	isAboutStore := strings.Contains(f.subject, "://")
	switch {
	case f.subject != "" && !isAboutStore, among(quorum.CodeUnprotected, quorum.CodeNoImageBackup):
		return nil
	case slices.ContainsFunc(slices.Concat(managers, services), isNamedIn(text)):
		return nil
	case quorum.TraitsOf(f.code).IsAboutData && len(services) > 0:
		return []string{"This may affect the backups of " + words.ListSome(services, maxNames) + "."}
	}
	return affected(managers)
}

func describeOtherSide(r *health.Report) string {
	if r.Partition != nil {
		return r.Partition.Describe(r.Local.Hostname) + ". Check the network."
	}
	return "If they run, they may still have a quorum, so check there first."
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

func managersWith(r *health.Report, reach string) []health.Member {
	return slices.DeleteFunc(slices.Clone(r.Quorum.Managers), func(m health.Member) bool { return m.Reach != reach })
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
