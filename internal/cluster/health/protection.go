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
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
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

// StoreFailed is the value of Protection.Reason if a store cannot be read.
const StoreFailed = inventory.StoreFailed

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
	a.Protection = a.inventory.Judge(EvidenceOf(a.nodes))
	if a.policy.Err != nil {
		problem, steps := remedy.FromRecord(a.policy.Err.Error())
		a.warn(quorum.CodeDataLabels, "", "%s", problem).Fix(steps)
	}
	for _, h := range a.inventory.Model.Held() {
		a.Findings.Add(quorum.StatusWarning, quorum.CodeServiceHeld, h.Name, "service %s is held", h.Name).Explain(h.Text).Fix(h.Steps)
	}
	for _, h := range a.inventory.Model.EndedHolds() {
		a.Findings.Add(quorum.StatusWarning, quorum.CodeServiceHeld, h.Name, "service %s may run without its data", h.Name).Explain(h.Text).Fix(h.Steps)
	}
	for _, n := range a.nodes {
		if n.Err != nil && !n.NoRestic {
			a.Unanswered = append(a.Unanswered, n.Name())
		}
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
		a.warn(quorum.CodeDataDamaged, loss.Store, "%s has lost at least %s of volumes or images, as noticed at %s",
			loss.Store, words.Count(loss.Missing, "backup", "backups"), units.Time(loss.Noticed)).
			Fix(remedy.Say("Check its lifecycle rules, and who can delete there").
				Say("Put the objects back and run %s, or accept the loss with %s", backUp, remedy.Cmd("swarmdr volume remove --damaged")))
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
	switch {
	case n.Err == nil && len(n.Blocked) > 0:
		a.warn(quorum.CodeDataNode, n.Name(), "on %s, %s", n.Name(), strings.Join(n.Blocked, "; ")).
			Fix(remedy.Say("Check the file server, and the network to it").Say("The backups of all other data continue")).
			MountBlocked = true
	case n.NotMounted != nil:
		problem, steps := remedy.FromRecord(n.NotMounted.Error())
		a.warn(quorum.CodeDataNode, n.Name(), "%s lacks %s", n.Name(), problem).Fix(steps)
	case n.Err == nil, n.UsesCron, len(services) == 0:
	case !n.Manager && a.inventory.Model.HasRejoined(n.ID):
		a.Findings.AddFor("worker-lost", quorum.StatusWarning, quorum.CodeDataNode, n.Name(), "the worker %s has joined again as a new node, without the labels of its old entry", n.Name()).
			Fix(remedy.Run(remedy.Cmd("swarmdr recover plan").On("a manager"))).
			Cause = quorum.CauseRejoined
	case !n.Ready && !n.Manager && n.AgentRuns:
		a.findAbsentWorker(n)
	case !n.Ready && !n.Manager:
		role := "has the data of " + words.List(local)
		if len(local) == 0 {
			role = "ran " + words.List(services) + ", whose data is on a share"
		}
		a.Findings.AddFor("worker-lost", quorum.StatusWarning, quorum.CodeDataNode, n.Name(), "the worker %s is down, and %s", n.Name(), role).
			Fix(remedy.RunAfter("If it is lost", remedy.Cmd("swarmdr recover plan").On("a manager")))
	case n.NoRestic:
		a.warn(quorum.CodeRestic, n.Name(), "%s cannot back up its data", n.Name()).Because(n.Err.Error()).Fix(n.Remedy())
	default:
		a.warn(quorum.CodeDataNode, n.Name(), "%s cannot back up its data", n.Name()).
			Because(n.Err.Error()).
			Fix(n.Remedy()).
			MountBlocked = errors.Is(n.Err, mounts.ErrBlocked)
	}
}

var backUp = remedy.Cmd("swarmdr volume backup")

// findNeeds reports the needs of the verdicts that nothing covers.
func (a *assessment) findNeeds() {
	summarized := map[string]inventory.Issue{}
	services := map[string][]string{}
	for _, v := range a.Protection {
		for _, n := range v.Needs {
			if n.Due {
				a.addPending(n.Subject, n.IsObsolete)
			}
			switch i := n.Finding; {
			case i.Summary != "":
				summarized[i.Summary] = i
				services[i.Summary] = append(services[i.Summary], v.Service)
			case i.IsAdvice:
				a.Findings = append(a.Findings, i.Findings(v.Service)...)
			default:
				a.Findings.AddOnce(i.Findings(v.Service)...) // another node of the service may have that problem too
			}
		}
	}
	for _, summary := range slices.Sorted(maps.Keys(summarized)) {
		i := summarized[summary]
		names := slices.Compact(services[summary])
		a.warn(i.Kind.Code(), "", summary, listServices(names)).Fix(i.Remedy).Affects = names
	}
}

func listServices(names []string) string {
	return words.Plural(len(names), "service ", "services ") + words.ListSome(names, 5)
}

func (a *assessment) warn(code, subject, format string, args ...any) *quorum.Finding {
	return a.Findings.Add(quorum.StatusWarning, code, subject, format, args...)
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
		if !isCurrent && (subject.Kind != workload.ImageSubject || !a.lacks(subject)) {
			continue
		}
		if !a.Findings.Has(quorum.CodeDataFailed, subject.Owner()) {
			problem, steps := explainFailure(failure, backUp.With(subject.Owner()))
			a.warn(quorum.CodeDataFailed, subject.Owner(), "the last backup of %s has failed at %s: %s", subject.Describe(), units.Time(failure.At), problem).
				Fix(steps).
				Cause = string(failure.Kind)
		}
		a.addPending(subject, true)
	}
}

// explainFailure puts the repair before the retry if the cause is known.
func explainFailure(f workload.Failure, retry remedy.Command) (problem string, steps remedy.Remedy) {
	node := cmp.Or(f.Hostname, "that node")
	switch {
	case f.Kind == errkind.DiskFull:
		steps = remedy.Say("Free disk space on %s, in the file system that the error names", node)
	case f.Kind == errkind.StoreFull:
		steps = remedy.Say(workload.FullStoreAdvice)
	case f.Kind == errkind.KeysRejected: // the request may have been that of the node, or of the manager
		steps = remedy.Say("On each node that has these keys, %s", s3.NewKeysAdvice)
	case s3.Advice(f.Kind) != "":
		steps = remedy.Say("To fix that, %s", s3.Advice(f.Kind))
	default:
		problem, steps = remedy.FromRecord(f.Error)
		return problem, steps.And(remedy.RunAfter("To try again", retry))
	}
	return strings.TrimSuffix(cmp.Or(f.Problem, f.Error), "."), steps.Say("Then run %s", retry)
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
			a.warn(quorum.CodeOutside, n.Name(), text+", and no backup has its %s", name, n.Name(), inventory.ListData(lost)).
				Fix(remedy.Run(inventory.IncludeCommand(lost)).Then(backUp)).
				Fix(remedy.RunAfter("If it needs no backup", remedy.Cmd("swarmdr volume policy --exclude", "container:"+name))).
				Cause = sanitize.Text(name)
		}
	}
}
