package health

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// The values of Protection.State.
const (
	Protected   = "protected"
	Excluded    = "excluded"
	Unprotected = "unprotected"
	NotKnown    = "unknown"
)

// Protection states whether a service would return after the loss of all hosts.
type Protection struct {
	Service string `json:"service"`
	State   string `json:"state"`
	// At is the time of its oldest data. It is zero if the snapshot of the swarm is all that the service needs.
	At time.Time `json:"at,omitzero"`
	// Reason explains any state but Protected.
	Reason string `json:"reason,omitempty"`
	// Created is when the service was created.
	Created time.Time `json:"created,omitzero"`
}

// NodeReport is what a node has answered, even if Err is set.
type NodeReport struct {
	workload.Node
	Err               error
	NoRestic, NoAgent bool
	Images            []volumes.FoundImage
	// Anonymous has the targets of the anonymous volumes with data, by service ID. Outside has the data of the
	// containers outside the swarm, by name.
	Anonymous map[string][]string
	Outside   map[string][]workload.Data
}

// NodeChecker asks the nodes that matter for an inventory.
type NodeChecker func(context.Context, *host.Host, *volumes.Inventory) ([]NodeReport, error)

// assessment completes a DataBackups with all that does not depend on the schedules.
type assessment struct {
	*DataBackups
	inventory *volumes.Inventory
	policy    workload.Policy
	nodes     []NodeReport
}

const (
	setUpAll  = "Run `swarmdr setup --volumes all` on each host"
	orDeclare = "If you back it up in another way, run `swarmdr setup --volumes external`"
)

func (a *assessment) run() {
	for _, s := range a.inventory.Model.Services() {
		a.Protection = append(a.Protection, Protection{Service: s.Name, State: Protected, Created: s.Created})
	}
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
		a.findNode(n)
	}
	a.findData()
	a.findFailures()
	a.findImages()
	a.findAnonymous()
	a.findOutside()
}

// note makes the state of a service worse, or its time older. It adds included data as a service.
func (a *assessment) note(service, state string, at time.Time, reason string) {
	i := slices.IndexFunc(a.Protection, func(p Protection) bool { return p.Service == service })
	if i < 0 {
		i, a.Protection = len(a.Protection), append(a.Protection, Protection{Service: service, State: Protected})
	}
	p, order := &a.Protection[i], []string{Protected, Excluded, NotKnown, Unprotected}
	if slices.Index(order, state) > slices.Index(order, p.State) {
		p.State, p.Reason = state, reason
	}
	if !at.IsZero() && (p.At.IsZero() || at.Before(p.At)) {
		p.At = at
	}
}

func (a *assessment) findNode(n NodeReport) {
	var services []string
	for _, b := range a.Services {
		if b.NodeID == n.ID && b.Requested && !b.Unchanged && (b.Problem == "" || !b.At.IsZero()) {
			services = append(services, b.Service)
		}
	}
	add := func(code, format string, args ...any) {
		a.Findings.Add(quorum.StatusWarning, code, n.Name(), format, args...)
	}
	switch {
	case n.Err == nil || len(services) == 0:
	case !n.Ready && !n.Manager:
		a.Findings.AddFor("worker-lost", quorum.StatusWarning, quorum.CodeDataNode, n.Name(), "the worker %s is down, and has the data of %s. If it is lost, run `swarmdr recover plan --kit FILE --worker %s=ssh://root@ADDRESS` with the address of a new host or of another node",
			n.Name(), words.List(services), sanitize.ShellWord(n.Name()))
	case n.NoRestic:
		add(quorum.CodeRestic, "%s cannot back up its data: %v%s", n.Name(), n.Err, n.remedy())
	default:
		add(quorum.CodeDataNode, "%s cannot back up its data: %v%s", n.Name(), n.Err, n.remedy())
	}
}

func (n NodeReport) remedy() string {
	switch {
	case n.NoRestic:
		return ". Install restic on " + n.Name()
	case n.NoAgent:
		return ". Run `swarmdr setup` on " + n.Name() + ", or start its agent"
	}
	return ""
}

func (a *assessment) findData() {
	var unprotected []string
	for _, b := range a.Services {
		switch {
		case b.Unknown:
			a.note(b.Service, NotKnown, time.Time{}, "a store cannot be read")
		case b.IsUnprotected() && b.Job:
			a.note(b.Service, Unprotected, time.Time{}, "the data of a job cannot be backed up")
			a.addOnce(quorum.CodeUnprotected, b.Service, "the job %s has data that no backup contains: %s. Run `swarmdr volume policy --include NAME` for it, or `swarmdr volume policy --exclude service:%[1]s`", b.Service, ListData(b.Excluded))
		case b.IsUnprotected():
			a.note(b.Service, Unprotected, time.Time{}, "no backup of "+cmp.Or(ListData(b.Excluded), "its data")+" is requested")
			unprotected = append(unprotected, b.Service)
		case b.GetsNoBackups():
			a.note(b.Service, Excluded, time.Time{}, b.Exclusion)
		case len(b.Unsafe) > 0:
			a.note(b.Service, Unprotected, b.At, "the backup has only a live copy of "+words.List(b.Unsafe))
			a.addOnce(quorum.CodeLiveDatabase, b.Service, "the backup of service %s has a live copy of %s, which may be unusable. Remove its label %s=false, or allow a longer pause with `swarmdr volume policy --set %[1]s:pause.max=1m`",
				b.Service, words.List(b.Unsafe), workload.PauseLabel)
		default:
			a.note(b.Service, Protected, cmp.Or(b.At, b.SharedAt), "")
		}
		if b.ByPolicy && len(b.Missing) > 0 && b.MovedFrom == "" {
			a.addPending(b.Service, b.Service)
		}
	}
	unprotected = slices.Compact(unprotected)
	if len(unprotected) > 0 {
		a.Findings.Add(quorum.StatusWarning, quorum.CodeUnprotected, "", "the data of %s has no backup. %s. %s", listServices(unprotected), setUpAll, orDeclare)
	}
}

func listServices(names []string) string {
	return words.Plural(len(names), "service ", "services ") + words.ListSome(names, 5)
}

// addOnce adds a warning, unless the service has one with that code from another node.
func (a *assessment) addOnce(code, service, format string, args ...any) {
	if !slices.ContainsFunc(a.Findings, func(f quorum.Finding) bool { return f.Code == code && f.Subject == service }) {
		a.Findings.Add(quorum.StatusWarning, code, service, format, args...)
	}
}

const (
	// A new task gets startDelay to initialize its data before the first backup.
	startDelay = 30 * time.Second
	retryDelay = 15 * time.Minute
)

// addPending takes a service, and the name of the backups that it lacks.
func (a *assessment) addPending(service, backups string) {
	model, failure := a.inventory.Model, a.policy.Runs.Failures[backups]
	if a.Error != "" || failure.Lasting || a.policy.Volumes != workload.AllData {
		return
	}
	a.Waiting = true
	isReady := !slices.ContainsFunc(model.NodesOf(service), func(id string) bool {
		return !slices.ContainsFunc(a.nodes, func(n NodeReport) bool { return n.ID == id && n.Err == nil })
	})
	if isReady && a.At.Sub(failure.At) > retryDelay && model.IsSteady(service, a.At.Add(-startDelay)) && !slices.Contains(a.Pending, service) {
		a.Pending = append(a.Pending, service)
	}
}

// findFailures leaves out a failure that a newer backup has made obsolete, as after a recovery.
func (a *assessment) findFailures() {
	for _, name := range slices.Sorted(maps.Keys(a.policy.Runs.Failures)) {
		failure, service := a.policy.Runs.Failures[name], workload.ParseSubject(name).Owner()
		isCurrent := slices.ContainsFunc(a.Services, func(b DataBackup) bool { return b.Service == name && b.Requested && b.At.Before(failure.At) })
		if isCurrent || slices.Contains(a.lackingImages(), service) && name != service {
			a.addOnce(quorum.CodeDataFailed, service, "the last backup of %s has failed at %s: %s", workload.ParseSubject(name).Describe(), units.Time(failure.At), failure.Error)
		}
	}
}

func (a *assessment) images() []volumes.ImageItem {
	found := map[string][]volumes.FoundImage{}
	for _, n := range a.nodes {
		found[n.ID] = n.Images
	}
	return a.inventory.Images(found)
}

func (a *assessment) lackingImages() (services []string) {
	for _, it := range a.images() {
		if it.Backup == nil && !a.policy.ExcludesImage(it.Service.Image) {
			services = append(services, it.Service.Name)
		}
	}
	return services
}

func (a *assessment) findImages() {
	var unrequested []string
	for _, it := range a.images() {
		name, image := it.Service.Name, it.Service.Image
		i := slices.IndexFunc(a.nodes, func(n NodeReport) bool { return n.Err != nil && slices.Contains(a.inventory.Model.NodesOf(name), n.ID) })
		switch {
		case it.Backup != nil && !it.Backup.Damaged, it.Found == nil && i < 0: // no node has needed the image yet
		case a.policy.ExcludesImage(image):
			a.note(name, Excluded, time.Time{}, "its image is excluded, or is backed up in another way")
		case a.Error != "":
			a.note(name, NotKnown, time.Time{}, "a store cannot be read")
		case a.policy.Volumes != workload.AllData:
			a.note(name, Unprotected, time.Time{}, "no outside registry is known to have its image "+image)
			unrequested = append(unrequested, name)
		case i >= 0:
			a.Waiting = true
			a.addOnce(quorum.CodeNoImageBackup, name, "the image %s of service %s may exist only on %s, which cannot back it up: %v%s", image, name, a.nodes[i].Name(), a.nodes[i].Err, a.nodes[i].remedy())
		default:
			a.addPending(name, workload.ImageOf(name).String())
			a.addOnce(quorum.CodeNoImageBackup, name, "the image %s of service %s has no backup, and no outside registry is known to have it. Run `swarmdr volume backup %[2]s`", image, name)
		}
	}
	if len(unrequested) > 0 {
		a.Findings.Add(quorum.StatusWarning, quorum.CodeNoImageBackup, "", "the image of %s has no backup, and no outside registry is known to have it. %s. %s", listServices(unrequested), setUpAll, orDeclare)
	}
}

func (a *assessment) findAnonymous() {
	for _, s := range a.inventory.Model.Services() {
		var targets []string
		for _, n := range a.nodes {
			targets = append(targets, n.Anonymous[s.ID]...)
		}
		targets = slices.DeleteFunc(targets, func(target string) bool {
			return a.policy.Excludes("mount", target) || a.policy.ExcludesTarget(s.Name, target)
		})
		if len(targets) > 0 && a.inventory.Model.Decide(s).Action != workload.Exclude {
			a.addOnce(quorum.CodeAnonymous, s.Name, "service %s has files in an anonymous volume at %s, which no backup contains and each new task loses. Mount a named volume there, or run `swarmdr volume policy --exclude %s`",
				s.Name, targets[0], sanitize.ShellWord(workload.TargetRule(s.Name, targets[0])))
		}
	}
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
			a.Findings.Add(quorum.StatusWarning, quorum.CodeOutside, n.Name(), text+", and no backup has its %s. Run `swarmdr volume policy --include %s`, or `swarmdr volume policy --exclude container:%[1]s`",
				name, n.Name(), ListData(lost), sanitize.ShellWord(lost[0].Source))
		}
	}
}
