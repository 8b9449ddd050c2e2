package health

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// The values of Protection.State.
const (
	Protected   = inventory.Protected
	Excluded    = inventory.Excluded
	Unprotected = inventory.Unprotected
	NotKnown    = inventory.NotKnown
)

// PinnedNote is the value of Protection.Note that describes no risk of a loss.
const PinnedNote = inventory.PinnedNote

// Protection states whether a service would return after the loss of all hosts.
type Protection = inventory.Verdict

// NodeReport is what a node has answered.
type NodeReport struct {
	inventory.NodeReport
	// Health is nil for a manager, and for a worker that has not reported it.
	Health *cause.NodeHealth
}

// EvidenceOf returns what the reports say about data and images.
func EvidenceOf(nodes []NodeReport) (e inventory.Evidence) {
	for _, n := range nodes {
		e.Nodes = append(e.Nodes, n.NodeReport)
	}
	return e
}

// NodeChecker asks the nodes that matter for an inventory.
type NodeChecker func(context.Context, *host.Host, *inventory.Inventory) ([]NodeReport, error)

// assessment completes a DataBackups with all that does not depend on the schedules.
type assessment struct {
	*DataBackups
	inventory *inventory.Inventory
	policy    workload.Policy
	nodes     []NodeReport
}

func (a *assessment) run() {
	evidence := EvidenceOf(a.nodes)
	evidence.StoreFailed = a.Error != ""
	a.Protection = a.inventory.Judge(evidence)
	if a.policy.Err != nil {
		a.Findings.Add(quorum.StatusWarning, quorum.CodeDataLabels, "", "%v", a.policy.Err)
	}
	for _, h := range a.inventory.Model.Held() {
		a.Findings.Add(quorum.StatusWarning, quorum.CodeServiceHeld, h.Name, "service %s is held. %s %s", h.Name, h.Text, h.Remedy)
	}
	for _, h := range a.inventory.Model.EndedHolds() {
		a.Findings.Add(quorum.StatusWarning, quorum.CodeServiceHeld, h.Name, "service %s may run without its data. %s %s", h.Name, h.Text, h.Remedy)
	}
	for _, n := range a.nodes {
		a.findWorkerFaults(n)
		a.findNode(n)
	}
	a.findNeeds()
	a.findDown()
	a.findFailures()
	a.findQueued()
	a.findOutside()
	a.findLosses()
}

func (a *assessment) findLosses() {
	for _, loss := range a.policy.Runs.Losses {
		a.Findings.Add(quorum.StatusWarning, quorum.CodeDataDamaged, loss.Store,
			"%s has lost at least %s of volumes or images, as noticed at %s. Check its lifecycle rules, and who can delete there. "+
				"Put the objects back and run `swarmdr volume backup`, or accept the loss with `swarmdr volume remove --damaged`",
			loss.Store, words.Count(loss.Missing, "backup", "backups"), units.Time(loss.Noticed))
	}
}

func (a *assessment) findNode(n NodeReport) {
	var services, local []string
	for _, b := range a.Services {
		failsWithoutBackup := b.Problem != "" && b.At.IsZero()
		if b.NodeID == n.ID && b.Requested && !b.Unchanged && !failsWithoutBackup {
			services = append(services, b.Service)
			if !b.OnShare {
				local = append(local, b.Service)
			}
		}
	}
	add := func(code, format string, args ...any) {
		a.Findings.Add(quorum.StatusWarning, code, n.Name(), format, args...)
	}
	switch {
	case n.Err == nil && len(n.Blocked) > 0:
		add(quorum.CodeDataNode, "on %s, %s. Check the file server, and the network to it. The backups of all other data continue",
			n.Name(), strings.Join(n.Blocked, "; "))
		a.Findings.Last().MountBlocked = true
	case n.NotMounted != nil:
		add(quorum.CodeDataNode, "%s lacks %v", n.Name(), n.NotMounted)
	case n.Err == nil, n.UsesCron, len(services) == 0:
	case !n.Ready && !n.Manager && n.AgentRuns:
		a.findAbsentWorker(n)
	case !n.Ready && !n.Manager:
		role := "has the data of " + words.List(local)
		if len(local) == 0 {
			role = "ran " + words.List(services) + ", whose data is on a share"
		}
		a.Findings.AddFor("worker-lost", quorum.StatusWarning, quorum.CodeDataNode, n.Name(), "the worker %s is down, and %s. If it is lost, run `swarmdr recover plan` on a manager",
			n.Name(), role)
	case n.NoRestic:
		add(quorum.CodeRestic, "%s cannot back up its data: %v%s", n.Name(), n.Err, n.Remedy())
	default:
		add(quorum.CodeDataNode, "%s cannot back up its data: %v%s", n.Name(), n.Err, n.Remedy())
		a.Findings.Last().MountBlocked = errors.Is(n.Err, mounts.ErrBlocked)
	}
}

var problemCodes = map[inventory.ProblemKind]string{
	inventory.UncoveredData:   quorum.CodeUnprotected,
	inventory.NoDataBackup:    quorum.CodeNoDataBackup,
	inventory.NoImageBackup:   quorum.CodeNoImageBackup,
	inventory.LiveCopy:        quorum.CodeLiveDatabase,
	inventory.AnonymousVolume: quorum.CodeAnonymous,
	inventory.MissingImage:    quorum.CodeImageMissing,
}

// findNeeds reports the needs of the verdicts that nothing covers.
func (a *assessment) findNeeds() {
	summaries := map[inventory.Problem][]string{}
	for _, v := range a.Protection {
		for _, n := range v.Needs {
			if n.Due {
				a.addPending(n.Subject, n.IsObsolete)
			}
			switch f := n.Finding; {
			case f.Summary != "":
				summaries[f] = append(summaries[f], v.Service)
			case f.IsAdvice:
				a.Findings.Add(quorum.StatusOK, problemCodes[f.Kind], v.Service, "%s", f.Text)
			case f.Kind != 0:
				a.addOnce(problemCodes[f.Kind], v.Service, "%s", f.Text)
			}
		}
	}
	for _, f := range slices.SortedFunc(maps.Keys(summaries), func(a, b inventory.Problem) int { return cmp.Compare(a.Summary, b.Summary) }) {
		a.Findings.Add(quorum.StatusWarning, problemCodes[f.Kind], "", f.Summary, listServices(slices.Compact(summaries[f])))
	}
}

func listServices(names []string) string {
	return words.Plural(len(names), "service ", "services ") + words.ListSome(names, 5)
}

// addOnce adds a warning, unless the service has one with that code from another node.
func (a *assessment) addOnce(code, service, format string, args ...any) {
	if !a.has(code, service) {
		a.Findings.Add(quorum.StatusWarning, code, service, format, args...)
	}
}

func (a *assessment) has(code, subject string) bool {
	return slices.ContainsFunc(a.Findings, func(f quorum.Finding) bool { return f.Code == code && f.Subject == subject })
}

// A new task gets startDelay to initialize its data before its backup.
const startDelay = 30 * time.Second

// QuietRetries is how many retries may fail before a person is needed.
const QuietRetries = 3

// RetryDelay returns the time between a failure and the next attempt, which doubles from 30 seconds to an hour.
func RetryDelay(retries int) time.Duration { return min(30*time.Second<<min(retries, 10), time.Hour) }

// addPending queues a backup once the service runs steadily. Only the policy for all data makes a first one due.
func (a *assessment) addPending(lacking workload.Subject, isRepeated bool) {
	model := a.inventory.Model
	service := lacking.Owner()
	failure := a.policy.Runs.Failures[lacking.String()]
	wouldPauseInVain := a.policy.Runs.Failures[service].Lasting // the backup of an image includes the service's data
	if a.Error != "" || wouldPauseInVain || (a.policy.Volumes != workload.AllData && !isRepeated) {
		return
	}
	a.Waiting = true
	if failure.Retries < QuietRetries && !slices.Contains(a.Healing, service) {
		a.Healing = append(a.Healing, service)
	}
	nodeIDs := model.NodesOf(service)
	for _, b := range a.Services {
		if b.Service == service && b.NodeID != "" && !b.Unchanged && isRepeated {
			nodeIDs = append(nodeIDs, b.NodeID)
		}
	}
	isDue := a.At.Sub(failure.At) > RetryDelay(failure.Retries)
	if a.canBackUp(nodeIDs) && isDue && model.IsSteady(service, a.At.Add(-startDelay)) && !slices.Contains(a.Pending, service) {
		a.Pending = append(a.Pending, service)
	}
}

// canBackUp reports whether all these nodes have answered without an error, or back up their own data.
func (a *assessment) canBackUp(nodeIDs []string) bool {
	return !slices.ContainsFunc(nodeIDs, func(id string) bool {
		return !slices.ContainsFunc(a.nodes, func(n NodeReport) bool { return n.ID == id && (n.Err == nil || n.UsesCron) })
	})
}

// findFailures leaves out a failure that a newer backup has made obsolete, as after a recovery.
func (a *assessment) findFailures() {
	for _, name := range slices.Sorted(maps.Keys(a.policy.Runs.Failures)) {
		failure := a.policy.Runs.Failures[name]
		subject := workload.ParseSubject(name)
		isCurrent := slices.ContainsFunc(a.Services, func(b DataBackup) bool { return b.Service == name && b.Requested && b.At.Before(failure.At) })
		if isCurrent || (subject.Kind == workload.ImageSubject && a.lacks(subject)) {
			a.addOnce(quorum.CodeDataFailed, subject.Owner(), "the last backup of %s has failed at %s: %s. To try again, run `swarmdr volume backup %s`",
				subject.Describe(), units.Time(failure.At), failure.Error, subject.Owner())
			a.addPending(subject, true)
		}
	}
}

func (a *assessment) lacks(subject workload.Subject) bool {
	isLacking := func(n inventory.Need) bool {
		return n.Subject == subject && n.State != Protected && n.State != Excluded
	}
	return slices.ContainsFunc(a.Protection, func(v Protection) bool { return slices.ContainsFunc(v.Needs, isLacking) })
}

// findOutside gives advice for each container, and a warning if its data would be lost too.
func (a *assessment) findOutside() {
	for _, n := range a.nodes {
		for _, name := range slices.Sorted(maps.Keys(n.Outside)) {
			if a.policy.Excludes("container", name) {
				continue
			}
			a.Outside = append(a.Outside, name+" on "+n.Name())
			lost := slices.DeleteFunc(slices.Clone(n.Outside[name]), func(d workload.Data) bool {
				b, _ := a.inventory.BackupContaining(n.ID, d)
				return b != nil || a.inventory.Requests(n.ID, d) || a.policy.ExcludesData(d) || a.policy.Volumes == workload.ExternalData
			})
			const text = "the container %s on %s is outside the swarm, so a recovery does not start it"
			if len(lost) == 0 {
				a.Findings.Add(quorum.StatusOK, quorum.CodeOutside, n.Name(), text, name, n.Name())
				continue
			}
			a.Findings.Add(quorum.StatusWarning, quorum.CodeOutside, n.Name(), text+", and no backup has its %s. Run %s, and then `swarmdr volume backup`. If it needs no backup, run `swarmdr volume policy --exclude container:%[1]s`",
				name, n.Name(), inventory.ListData(lost), inventory.IncludeCommand(lost))
		}
	}
}

// findRemoved reports removed services that still have backups. newest has the newest backups.
func (a *assessment) findRemoved(newest []*volumes.Backup) {
	var services []string
	var bytes int64
	isCounted := map[[2]string]bool{}
	for _, b := range volumes.NewestFirst(newest) {
		if series := [2]string{b.Service, b.NodeID}; !isCounted[series] && a.inventory.IsRemoved(b) {
			isCounted[series] = true
			services = append(services, b.Subject().Name)
			bytes += b.Bytes
		}
	}
	if len(services) > 0 {
		slices.Sort(services)
		a.Findings.Add(quorum.StatusOK, quorum.CodeDataUnused, "", "the removed %s still %s backups, the newest with %s of data. "+
			"To remove them, run `swarmdr volume remove`, or set volumes.expire_removed",
			listServices(slices.Compact(slices.Clone(services))), words.Plural(len(slices.Compact(services)), "has", "have"), units.Size(bytes))
	}
}
