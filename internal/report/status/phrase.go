package status

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// phrase returns what is wrong and what to do, as sentences. The remedy may be empty.
func (s view) phrase(f quorum.Finding) (problem, remedy string) {
	problem, remedy = splitRemedy(f.Text)
	down := s.unreachable()
	d := s.Diagnose()
	switch {
	case f.Code == quorum.CodeUnreachable && len(down) > 0:
		problem = s.describeUnreachable(withoutThisHost(down, d))
		if why, _ := reach.Explain(d.Voters(reach.In(reach.Moved, reach.DiskFailed))...); why != "" && s.Quorum.HasQuorum { // otherwise the cause says so
			problem += ". " + why
		}
	case f.Code == quorum.CodeNoMargin:
		problem = "One more failure of a manager can stop the swarm's API"
	case f.Code == quorum.CodeLost && d.MayBeCutOff():
		problem = s.describeIsolation()
	case f.Code == quorum.CodeNoLeader && d.MayBeCutOff():
		problem = "This manager is unreachable at its address, so it knows no leader. The managers that answer are a majority, and may have one"
	case f.Code == quorum.CodeLost && s.Quorum.Voters > 1:
		problem = "The swarm has lost its quorum, so it cannot deploy services or replace failed tasks"
	case quorum.IsOutage(f.Code):
		problem, _, _ = strings.Cut(problem, " (") // the row Quorum has the counts
	case f.IsWorkerDown():
		remedy = join("Start "+f.Subject+".", remedy)
	case !s.verbose:
		problem = storeError.ReplaceAllString(problem, "the store $1 cannot be read: ")
		problem = dialError.ReplaceAllString(problem, "$2 at $1")
	}
	if remedy == "" && f.Status != quorum.StatusOK && !s.isDiagnosed(f) {
		remedy = usualRemedy(f, down, d)
	}
	remedy = commandsLast(sentence(f.Subject, remedy))
	return sentence(f.Subject, problem), join(s.whereToRun(f, remedy), remedy)
}

// whereToRun names the other managers that have the data of a service, if this one cannot reach it for lack of agents.
func (s view) whereToRun(f quorum.Finding, remedy string) string {
	needsFiles := strings.Contains(remedy, "swarmdr volume backup") || strings.Contains(remedy, "swarmdr volume restore")
	if s.Scheduler != health.ByCron || !needsFiles {
		return ""
	}
	var hosts []string
	for _, m := range s.Quorum.Managers {
		if slices.ContainsFunc(s.Data.All(), func(b health.DataBackup) bool { return b.Service == f.Subject && b.NodeID == m.NodeID }) {
			hosts = append(hosts, m.Hostname)
		}
	}
	if len(hosts) == 0 || slices.Equal(hosts, []string{s.Local.Hostname}) {
		return ""
	}
	if len(hosts) > 1 && strings.Contains(remedy, "swarmdr volume restore") { // it must not be repeated on each
		return "Do this on the manager that needs the data."
	}
	return "Do this on " + words.List(hosts) + ", where the data is."
}

func (s view) describeIsolation() string {
	if s.Partition != nil {
		return s.Partition.Describe("this manager") + ". Check the network (port 2377/tcp), and start no recovery while they run"
	}
	return "This manager cannot reach a majority of the managers, so check there first. " +
		"Unless they still have a quorum, the swarm cannot deploy services or replace failed tasks"
}

// commandsLast ends sentences with their command, which gets a line of its own on a terminal.
func commandsLast(remedy string) string {
	remedy = runOnHost.ReplaceAllString(remedy, "On $2, run $1.$3")
	remedy = thenRunOnHost.ReplaceAllString(remedy, ", on $2 run $1.$3")
	return strings.ReplaceAll(remedy, "`, and then `", "`. Then run `")
}

var (
	runOnHost     = regexp.MustCompile("Run (`[^`]+`) on (a manager|each host|\\S+)\\.( |$)")
	thenRunOnHost = regexp.MustCompile(", run (`[^`]+`) on (a manager|each host|\\S+)\\.( |$)")
	storeError    = regexp.MustCompile(`^a store cannot be read: store (\S+): (?:list \S+: )?`)
	dialError     = regexp.MustCompile(`dial tcp (\S+): connect: ([a-z ]*[a-z])`)
	// instruction matches a sentence that has a command or begins with an imperative.
	instruction = regexp.MustCompile("`|^(Add|Allow|Check|Correct|Give|If|Keep|On|Open|Put|Recover|Remove|Restart|Set|Start|Stop|Unlock) ")
)

// splitRemedy cuts the text of a finding before its first instruction.
func splitRemedy(text string) (problem, remedy string) {
	sentences := strings.Split(text, ". ")
	i := slices.IndexFunc(sentences[1:], instruction.MatchString)
	if i < 0 {
		return text, ""
	}
	return strings.Join(sentences[:i+1], ". "), strings.Join(sentences[i+1:], ". ")
}

// usualRemedy is for the common findings whose text has none. down names the unreachable managers.
func usualRemedy(f quorum.Finding, down []string, d reach.Diagnosis) string {
	switch f.Code {
	case quorum.CodeUnreachable:
		return unreachableRemedy(d)
	case quorum.CodeLocked:
		return unlockRemedy(f.Subject, d)
	case quorum.CodeDisk:
		return "Free space on " + f.Subject + ", or enlarge its disk. If it is full, `swarmdr status` there lists the largest files"
	case quorum.CodeStore:
		return "Check that the store is online or mounted, and that this host has access. To test it, run `swarmdr store check`"
	case quorum.CodeAgentDown:
		return "Run `systemctl restart swarmdr`"
	case quorum.CodeAgent:
		if slices.Contains(down, f.Subject) {
			return ""
		}
		return "Start the agent on " + f.Subject + ", and check its firewall. If it is not set up yet, on " + f.Subject + " run `swarmdr setup`"
	case quorum.CodeNoBackup, quorum.CodeBackup:
		return "Run `swarmdr backup --mode hot`"
	case quorum.CodeSpooled:
		return "Run `swarmdr snapshot drain`"
	}
	return ""
}

// unlockRemedy returns "" if several managers must be unlocked at once, as the runbook shows.
func unlockRemedy(hostname string, d reach.Diagnosis) string {
	if d.NeedsAtMostOne() {
		return "Run `swarmdr key unlock` on " + hostname
	}
	if stopped := d.ToStartFirst(); len(stopped) > 0 {
		return "An unlock would wait for a quorum, so start dockerd first. Run `swarmdr status` on " + words.List(reach.Names(stopped)) + ", which shows how"
	}
	return ""
}

// unreachableRemedy mentions a recovery only for the managers that do not answer.
func unreachableRemedy(d reach.Diagnosis) string {
	_, remedy := reach.Explain(d.Absent()...)
	silent := reach.Names(d.Voters(reach.In(reach.Silent)))
	if len(silent) == 0 {
		return remedy
	}
	return join(sentence("", remedy), "Start "+words.List(silent)+". If the host is up, `swarmdr status` there shows the cause. "+
		"If it is lost for good, on a working manager run `swarmdr recover plan`")
}

// withoutThisHost leaves it in a list of its own.
func withoutThisHost(hosts []string, d reach.Diagnosis) []string {
	if len(hosts) == 1 {
		return hosts
	}
	return slices.DeleteFunc(slices.Clone(hosts), func(name string) bool { return name == d.Self.Name })
}

func (s view) unreachable() (hosts []string) {
	for _, m := range s.Quorum.Managers {
		if m.Reach == "unreachable" && m.Successor == "" {
			hosts = append(hosts, cmp.Or(m.Hostname, m.NodeID))
		}
	}
	return hosts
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
