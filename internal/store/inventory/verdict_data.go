package inventory

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// StoreFailed is the reason of a verdict that is not known because of a store.
const StoreFailed = "a store cannot be read"

// DataNeeds returns the need of each item of a service, or of all its data if no node is known to have that.
func (x *Inventory) DataNeeds(s *Service) (all []Need) {
	for _, it := range x.itemsToAssess(s) {
		c := x.CoverageOf(s, it)
		n := x.dataNeed(s, it.Backup, c)
		n.Subject = workload.ParseSubject(s.Name)
		n.Coverage = c
		n.Backup = it.Backup
		n.IsObsolete = (it.isSettled || c.Unverified) && s.Policy != nil
		hasMoved := c.MovedFrom != "" || c.MovedWithoutBackup
		n.Due = n.IsObsolete || (c.ByPolicy && c.hasUntriedData() && !hasMoved)
		all = append(all, n)
	}
	if len(all) == 0 && slices.Contains(x.Model.Policy().Runs.Unsearched, s.Name) {
		const reason = "it has no task and no backup, and not every node could be asked for its data"
		text := fmt.Sprintf("service %s may have no data yet: %s", s.Name, reason)
		steps := remedy.Say("If it has run before, run %s", remedy.Cmd("swarmdr setup").On("each node that lacks an agent"))
		all = append(all, Need{State: NotKnown, Reason: reason, Finding: Issue{Kind: NoDataBackup, Text: text, Remedy: steps, IsAdvice: true}})
	}
	return all
}

// dataNeed has the state of the worst issue, and among equals of the first. An exclusion settles all others. b may be nil.
func (x *Inventory) dataNeed(s *Service, b *volumes.Backup, c Coverage) Need {
	order := []string{Protected, NotKnown, Unprotected, Excluded}
	n := Need{State: Protected, Usable: b != nil}
	var worst Issue
	for _, i := range c.Issues(Due{}) {
		t := kinds[i.Kind]
		n.Usable = n.Usable && t.isTestable
		if slices.Index(order, t.state) > slices.Index(order, n.State) {
			n.State = t.state
			worst = i
		}
	}
	n.Reason = worst.Reason
	n.IsFirst = worst.Kind == Missing
	n.Finding = x.findingFor(worst, s, b, c)
	if worst.isAboutBackup() || b == nil || !b.HasBuiltInDump() {
		return n
	}
	n.dumpSteps = x.dumpRemedy(s)
	n.filesSteps = x.filesRemedy(s)
	return n
}

// isAboutBackup reports whether the worst issue of some data keeps its backup from protecting it.
func (i Issue) isAboutBackup() bool { return i.Kind != 0 && i.Kind != DoubtfulSettings }

// findingFor returns the finding for the worst issue, unless Coverage.Findings has it.
func (x *Inventory) findingFor(worst Issue, s *Service, b *volumes.Backup, c Coverage) Issue {
	switch worst.Kind {
	case UncoveredData:
		return x.findUncovered(s)
	case LiveCopy:
		return x.findLiveDatabase(s, b, c.Unsafe)
	case DumpWithoutTask:
		text := fmt.Sprintf("service %s needs a backup of its files, because %s", s.Name, worst.Reason)
		return Issue{Kind: worst.Kind, Text: text, Remedy: remedy.Run(backUp(s.Name)), IsAdvice: true}
	case UnverifiedDump:
		text := fmt.Sprintf("service %s needs a new backup, because %s", s.Name, worst.Reason)
		return Issue{Kind: worst.Kind, Text: text, Remedy: remedy.Run(backUp(s.Name))}
	}
	isAutomatic := s.Policy != nil && s.Policy.Automatic
	if worst.isAboutBackup() || b == nil || b.NotInstant == "" || !isAutomatic {
		return Issue{}
	}
	text := fmt.Sprintf("the files in the backup of service %s are not those of one instant, because %s", s.Name, b.NotInstant)
	return Issue{Kind: LiveCopy, Text: text, Remedy: x.instantRemedy(s, b), IsAdvice: true}
}

func (x *Inventory) findUncovered(s *Service) Issue {
	if !s.Job {
		return Issue{Kind: UncoveredData, Summary: "the data of %s has no backup", Remedy: x.requestAllRemedy()}
	}
	steps := remedy.RunAfter("If it needs none", policyCommand("--exclude", "service:"+s.Name))
	if data := s.LocalData(); !slices.ContainsFunc(data, func(d workload.Data) bool { return strings.Contains(d.Source, "{{") }) {
		steps = remedy.Run(IncludeCommand(data)).Then(remedy.Cmd("swarmdr volume backup")).And(steps)
	}
	text := fmt.Sprintf("the job %s has data that no backup contains: %s", s.Name, ListData(s.LocalData()))
	return Issue{Kind: UncoveredData, Text: text, Remedy: steps}
}

// unsupportedNeeds covers the files that no backup can contain: those in containers, and in anonymous and remote volumes.
func (x *Inventory) unsupportedNeeds(s workload.Service, e Evidence) (all []Need) {
	policy := x.Model.Policy()
	decision := x.Model.Decide(s)
	if decision.Action == workload.Exclude {
		if len(s.Remote()) > 0 {
			return []Need{{State: Excluded, Reason: decision.Exclusion}}
		}
		return nil
	}
	isExcluded := func(m workload.Mount) bool {
		return policy.ExcludesTarget(s.Name, m.Target) || policy.Excludes("mount", cmp.Or(m.Source, m.Target))
	}
	all = x.containerNeeds(s, e) // only the first warning is shown, and this remedy must precede any update
	var anonymous []workload.Mount
	hasDatabase := false
	for _, n := range e.Nodes {
		for _, target := range n.Anonymous[s.ID] {
			hasDatabase = hasDatabase || (!slices.Contains(n.Plain[s.ID], target) && !isExcluded(workload.Mount{Target: target}))
			if !slices.ContainsFunc(anonymous, func(m workload.Mount) bool { return m.Target == target }) {
				anonymous = append(anonymous, workload.Mount{Target: target})
			}
		}
	}
	if mounts := slices.DeleteFunc(anonymous, isExcluded); len(mounts) > 0 {
		text := fmt.Sprintf("service %s has files in an anonymous volume at %s, which no backup contains and each new task loses", s.Name, listTargets(mounts))
		steps := remedy.Say("Copy them into a named volume, and mount it there").Say("If they need no backup, run %s", ExcludeCommand(s.Name, mounts...))
		problem := Issue{Kind: AnonymousVolume, Text: text, Remedy: steps, IsAdvice: !hasDatabase}
		all = append(all, Need{Reason: "it has files in an anonymous volume at " + listTargets(mounts), Finding: problem})
	}
	if name := x.unexaminedNode(s, e); name != "" && policy.Volumes != workload.ExternalData {
		all = append(all, e.unreported(name, "its tasks have files in anonymous volumes"))
	}
	if mounts := slices.DeleteFunc(s.Remote(), isExcluded); len(mounts) > 0 && policy.Volumes != workload.ExternalData {
		text := fmt.Sprintf("service %s has a remote volume at %s, which no backup contains", s.Name, listTargets(mounts))
		steps := remedy.RunAfter("If its server outlives the swarm's hosts", ExcludeCommand(s.Name, mounts...))
		var shares []string
		for _, m := range mounts {
			if m.IsShareVolume() {
				shares = append(shares, m.Source)
			}
		}
		if len(shares) > 0 {
			steps = steps.Say("To back it up instead, run %s", ShareCommand(shares...))
		}
		reason := "no backup contains its remote volume at " + listTargets(mounts)
		all = append(all, Need{State: NotKnown, Reason: reason, Finding: Issue{Kind: UncoveredData, Text: text, Remedy: steps, IsAdvice: true}})
	}
	return all
}

// unreported returns the need that depends on a fact which a node has not reported.
func (e Evidence) unreported(hostname, fact string) Need {
	if slices.ContainsFunc(e.Nodes, func(n NodeReport) bool { return n.UsesCron && n.Name() == hostname }) {
		return Need{State: NotKnown, Reason: "only the status on " + hostname + " can check the tasks there", IsJudgedElsewhere: true}
	}
	return Need{State: NotKnown, Reason: hostname + " has not reported whether " + fact}
}

// unexaminedNode names a node with a task of the service that has not described its containers, or returns "". Without any
// report, the swarm is one from a snapshot, whose containers are gone.
func (x *Inventory) unexaminedNode(s workload.Service, e Evidence) string {
	if len(e.Nodes) == 0 {
		return ""
	}
	for _, id := range x.Model.NodesOf(s.Name) {
		hasReported := slices.ContainsFunc(e.Nodes, func(r NodeReport) bool { return r.ID == id && (r.Err == nil || r.NoRestic) })
		if i := slices.IndexFunc(x.nodes, func(n workload.Node) bool { return n.ID == id }); i >= 0 && !hasReported {
			return x.nodes[i].Name()
		}
	}
	return ""
}

func listTargets(mounts []workload.Mount) string {
	var targets []string
	for _, m := range mounts {
		targets = append(targets, m.Target)
	}
	return words.List(targets)
}

// isInMemoryStore matches the images of databases that the search of containers may miss. It is used only for a note, because
// names can mislead.
var isInMemoryStore = regexp.MustCompile(`(^|/)(redis|redis-stack(-server)?|valkey|keydb|dragonfly)(:[^/]*|@.*)?$`).MatchString

// emptyNote returns a caveat for a service whose backups have no file. A database may keep all in memory, as Redis
// does until its first save, and nothing on the disk shows that. s may be nil.
func emptyNote(spec workload.Service, s *Service) string {
	const consequence = ", so what it keeps in memory or in its container does not return"
	if s == nil && len(spec.Remote()) == 0 && isInMemoryStore(spec.Image) {
		return "it seems to be a database, but has no volume" + consequence
	}
	isRunning := false
	for _, it := range cmp.Or(s, &Service{}).Items {
		if it.Backup == nil || it.Backup.Bytes > 0 {
			return "" // without a backup of its own, it shares one
		}
		isRunning = isRunning || len(it.InUse) > 0
	}
	if !isRunning {
		return ""
	}
	return "its mounts were empty at its last backup" + consequence
}

// ListData names volumes and bind mounts.
func ListData(data []workload.Data) string {
	var names []string
	for _, d := range data {
		names = append(names, d.String())
	}
	return strings.Join(names, ", ")
}
