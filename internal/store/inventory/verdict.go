package inventory

import (
	"cmp"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// The states of a Need and of a Verdict. Any other value, also the empty one, counts as Unprotected.
const (
	Protected   = "protected"
	Excluded    = "excluded"
	NotKnown    = "unknown"
	Unprotected = "unprotected"
)

// Verdict states whether a service, or included data, would return after the loss of all hosts. It contains no secrets.
type Verdict struct {
	Service string `json:"service"`
	// State is the worst one of Needs, and Reason explains any state but Protected.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Note qualifies the state Protected.
	Note string `json:"note,omitempty"`
	// At is the time of its oldest data. It is zero if the snapshot of the swarm is all that the service needs.
	// InUseAt leaves out the data that no task has used since its backup.
	At      time.Time `json:"at,omitzero"`
	InUseAt time.Time `json:"in_use_at,omitzero"`
	// Created is when the service was created.
	Created time.Time `json:"created,omitzero"`
	// DumpSteps are set if its data is in a dump that swarmdr has chosen. They say how to test or avoid that dump.
	// FilesSteps are those that need no drill. DumpRemedy and FilesRemedy are their sentences, for the JSON.
	DumpSteps   remedy.Remedy `json:"dump_steps,omitempty"`
	FilesSteps  remedy.Remedy `json:"files_steps,omitempty"`
	DumpRemedy  string        `json:"dump_remedy,omitempty"`
	FilesRemedy string        `json:"files_remedy,omitempty"`
	Needs       []Need        `json:"-"`
}

// UntestedDump is the reason of a verdict with DumpSteps, until a drill has loaded such a dump.
const UntestedDump = "its backup is a built-in dump, and no drill is known to have loaded one"

// Need is one thing that the recovery of a service needs, with the evidence that it would be there.
type Need struct {
	// Subject names the backups that should cover it.
	Subject workload.Subject
	// Reason is a clause such as "its backup is suspect". It explains any State but Protected.
	State, Reason string
	// Coverage describes the data on one node. It is zero for any other need.
	Coverage Coverage
	// Backup is the one by which that data was judged, or nil. After a restore, it may be that of another node.
	Backup *volumes.Backup
	// Usable means that a backup has all of it, so that a drill can test it in spite of a doubt.
	Usable bool
	// Due means that the policy wants a backup of it, which the agent can make without the operator.
	// IsObsolete means that a restore, a new node or a setting has made a new backup due under any policy.
	Due, IsObsolete bool
	// IsFirst means that it has had no backup yet, and has no other problem.
	IsFirst bool
	// IsJudgedElsewhere means that only a manager without an agent can check it, and reports what is wrong.
	IsJudgedElsewhere bool
	// Finding is empty if the findings of Coverage describe the problem.
	Finding Issue
	// dumpSteps and filesSteps are as in Verdict.
	dumpSteps, filesSteps remedy.Remedy
}

// Evidence is what is known beside the inventory.
type Evidence struct {
	// Nodes are the answers of the nodes. There are none for a swarm that was read from a snapshot.
	Nodes []NodeReport
}

// NodeReport is what a node has answered, even if Err is set.
type NodeReport struct {
	workload.Node
	Err               error
	NoRestic, NoAgent bool
	// UsesCron means that it is a manager without an agent, which backs up and checks its own data.
	UsesCron bool
	// AgentRuns is set for a worker that is down, although its agent answers.
	AgentRuns bool
	// AgentRemedy says what to do about NoAgent.
	AgentRemedy remedy.Remedy
	Images      []volumes.FoundImage
	// Anonymous has the targets of the anonymous volumes with data, by service ID. Plain has those among them in which the
	// node has found no database.
	Anonymous, Plain map[string][]string
	// InContainers has the databases that tasks have written outside their mounts, by service ID.
	InContainers map[string][]volumes.ContainerData
	// Stopped are the IDs of the completed tasks that somebody has stopped, as with `docker stop`.
	Stopped []string
	// Blocked has a clause for each mount of a container that does not answer.
	Blocked []string
	// NotMounted names a path whose share the node lacks, although a service has used it there.
	NotMounted error
	// Outside has the data that would be missed of each container outside the swarm, by name.
	Outside map[string][]workload.Data
}

// Judge returns a verdict for each service, ordered by name, and then for the included data. It is the only place
// that calls something protected, and does so only if each need has a good backup or an exclusion. The caller adds the
// needs that it alone can know: a snapshot of the swarm, a backup that is recent enough, and the drills.
func (x *Inventory) Judge(e Evidence) (all []Verdict) {
	images := x.imageNeeds(e)
	for _, s := range x.Model.Services() {
		all = append(all, x.judge(s, e, images[s.Name]...))
	}
	for _, s := range x.Services {
		if s.IsIncluded() {
			all = append(all, x.judge(s.Service, e))
		}
	}
	return all
}

func (x *Inventory) judge(spec workload.Service, e Evidence, images ...Need) Verdict {
	v := Verdict{Service: spec.Name, State: Protected, Created: spec.Created}
	s := x.Service(spec.Name)
	if s != nil {
		v.Add(x.DataNeeds(s)...)
	}
	v.Add(images...)
	v.Add(x.unsupportedNeeds(spec, e)...)
	if v.State == Protected {
		v.Note = cmp.Or(emptyNote(spec, s), pinnedNote(spec, images))
	}
	return v
}

// Add judges further needs.
func (v *Verdict) Add(needs ...Need) {
	order := []string{Protected, Excluded, NotKnown, Unprotected}
	for _, n := range needs {
		if !slices.Contains(order, n.State) {
			n.State = Unprotected
		}
		if slices.Index(order, n.State) > slices.Index(order, v.State) {
			v.State = n.State
			v.Reason = n.Reason
			v.Note = ""
		}
		if c := n.Coverage; n.State != Excluded {
			v.At = earliest(v.At, c.At, c.SharedAt)
			v.InUseAt = earliest(v.InUseAt, c.inUseAt())
		}
		if v.DumpSteps == nil {
			v.DumpSteps, v.DumpRemedy = n.dumpSteps, n.dumpSteps.String()
			v.FilesSteps, v.FilesRemedy = n.filesSteps, n.filesSteps.String()
		}
		v.Needs = append(slices.Clip(v.Needs), n)
	}
}

// IsAtRisk reports whether the service is neither protected nor excluded.
func (v Verdict) IsAtRisk() bool { return v.State != Protected && v.State != Excluded }

// String returns a sentence without its period, such as "service db is not protected: its backup is suspect".
func (v Verdict) String() string {
	subject := workload.ParseSubject(v.Service).Describe()
	switch v.State {
	case Protected:
		return subject + " is protected"
	case Excluded:
		return subject + " is excluded: " + v.Reason
	case NotKnown:
		return subject + " may not be protected: " + v.Reason
	default:
		return subject + " is not protected: " + v.Reason
	}
}

// earliest returns the earliest of the times, ignoring zero times.
func earliest(times ...time.Time) (first time.Time) {
	for _, t := range times {
		if first.IsZero() || (!t.IsZero() && t.Before(first)) {
			first = t
		}
	}
	return first
}
