package workload

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// Running counts the running tasks of each service, by its ID. It leaves out jobs.
func (m *Model) Running() map[string]int {
	counts := map[string]int{}
	for _, s := range m.services {
		running := map[slotKey]bool{}
		for _, t := range s.slots {
			if !s.Job && t.State == "running" {
				running[s.keyOf(t)] = true
				counts[s.ID] = len(running)
			}
		}
	}
	return counts
}

// RunningAfter is Running for the end of a recovery. A global service loses its task on a node that leaves. It gets
// back the task that Swarm has ended on a node that is down, if a host takes the place of that node.
//
// places maps the ID of each node that gets a host to the node ID that this host has now. A host that has not joined
// yet stands under the ID of the node that it replaces.
func (m *Model) RunningAfter(leaves func(nodeID string) bool, places map[string]string) map[string]int {
	counts := m.Running()
	for _, s := range m.services {
		if !s.Global || s.Job {
			continue
		}
		nodes := map[string]bool{}
		for _, t := range s.slots {
			if t.State == "running" && !leaves(t.NodeID) {
				nodes[cmp.Or(places[t.NodeID], t.NodeID)] = true
			}
		}
		for _, n := range m.idleHomes(s) {
			wasRunning := func(t *Task) bool { return t.NodeID == n.ID && t.MissedShutdown() }
			if places[n.ID] != "" && slices.ContainsFunc(s.tasks, wasRunning) {
				nodes[places[n.ID]] = true
			}
		}
		for _, id := range places {
			if i, exists := m.byID[id]; exists && m.nodes[i].IsInactive() { // no task starts there
				delete(nodes, id)
			}
		}
		if len(nodes) > 0 { // a service that loses all its tasks is still checked
			counts[s.ID] = len(nodes)
		}
	}
	return counts
}

// GlobalNodes returns the IDs of the nodes that run a task of a global service.
func (m *Model) GlobalNodes() []string {
	ids := map[string]bool{}
	for _, s := range m.services {
		for _, t := range s.slots {
			if s.Global && !s.Job && t.State == "running" {
				ids[t.NodeID] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(ids))
}

// absentNodes returns the names of the expected nodes that are down, and have no task of a
// global service for that reason.
func (m *Model) absentNodes(s *service) (names []string) {
	if !s.Global {
		return nil
	}
	for i := range m.nodes {
		n := &m.nodes[i]
		isAbsent := n.Expected && s.awaitsReturnOf(n)
		if !isAbsent || !m.hasHost(Home{NodeID: n.ID, Hostname: n.Hostname}) {
			continue
		}
		if !slices.ContainsFunc(s.slots, func(t slot) bool { return t.NodeID == n.ID }) {
			names = append(names, n.Name())
		}
	}
	return names
}

// countRetries counts the nodes on which Swarm is about to replace a rejected task of a global service. Such a task
// has no slot, although the rejection lasts for the whole restart delay.
func (m *Model) countRetries(s *service) (n int) {
	seen := map[string]bool{}
	for _, t := range s.slots {
		seen[t.NodeID] = true
	}
	for _, t := range s.tasks { // the newest first
		i, exists := m.byID[t.NodeID]
		if seen[t.NodeID] || !exists {
			continue
		}
		seen[t.NodeID] = true
		isRetried := t.State == "rejected" && (t.Desired == "ready" || t.Desired == "running")
		if isRetried && m.nodes[i].Ready && s.matches(&m.nodes[i]) {
			n++
		}
	}
	return n
}

// slotKey identifies a replica. An update that starts the new task first runs two tasks for it.
type slotKey struct {
	slot   int
	nodeID string
}

func (s *service) keyOf(t slot) slotKey {
	if s.Global {
		return slotKey{nodeID: t.NodeID}
	}
	return slotKey{slot: t.Slot}
}

// Shortfall is a service that runs fewer tasks than it should.
type Shortfall struct {
	ServiceID string `json:"service_id"`
	Service   string `json:"service"`
	Running   int    `json:"running"`
	Expected  int    `json:"expected"`
	Reason    string `json:"reason"`
	Remedy    string `json:"remedy"`
	// Starting means that a task is starting. Waits means that no task can start until an operator
	// acts.
	Starting, Waits bool `json:"-"`
	// Prepared means that a task has its container and does not run yet. It may wait for its restart delay, or for up
	// to a minute for the task that it replaces.
	Prepared bool `json:"-"`
	// Abandoned means that Swarm creates no further task, usually because of the restart policy. It is set only
	// if an update would disturb no task that keeps running through a recovery.
	Abandoned bool `json:"-"`
	// Monitored means that an update has replaced all tasks, and Swarm only watches whether they keep running.
	Monitored bool `json:"-"`
	// Replaying means that a task of a service with SlowStart is not healthy yet. Replayed means that all are.
	Replaying, Replayed bool `json:"-"`
	// EndsHold means that the tasks of a held service fail, although they have their data and could not start without it.
	EndsHold bool `json:"-"`
	// LastFailure is set if a replica keeps failing.
	LastFailure time.Time `json:"-"`
}

// Shortfalls compares the running tasks with expected, which is in the form of [Model.Running]. A
// service is not expected to run more tasks than it specifies now. A task counts only if its node is
// ready, because the swarm lists the tasks of an unreachable node in their last known state.
//
// A held service also falls short during an update, because after a release the remaining tasks could
// be replaced on any node.
func (m *Model) Shortfalls(expected map[string]int) []Shortfall {
	var all []Shortfall
	for _, s := range m.services {
		if expected[s.ID] == 0 {
			continue
		}
		f := Shortfall{ServiceID: s.ID, Service: s.Name}
		replicas, state := m.countTasks(s, &f)
		wanted := s.Replicas
		if s.Global {
			replicas += m.countRetries(s)
			wanted = max(1, replicas+max(len(m.awaited(s)), len(m.absentNodes(s))))
		}
		f.Expected = min(expected[s.ID], wanted)
		hold, held := s.Hold()
		switch {
		case hold.Finished && len(s.slots)+len(m.awaited(s)) == 0:
			continue
		case held && m.explainMisplaced(s, &f):
		case held && m.isReplaying(s, f):
			f.Starting = true
			f.Replaying = true
			f.Reason = "Its health check has not passed since the restore. The database may still be replaying its log."
			f.Remedy = "Watch `docker service logs " + s.Name + "`. When the task is healthy, run `swarmdr services release " + s.Name + "`."
		case f.Running < f.Expected:
			m.explain(s, &f, state)
			f.EndsHold = !f.Waits && m.failsWithItsData(s) && !m.couldLeaveData(s)
			if f.EndsHold {
				f.Remedy += m.pinAdvice(s)
			}
			inProgress := f.Waits || s.Updating
			lacksReplicas := replicas < f.Expected && (held || replicas == 0)
			f.Abandoned = !inProgress && lacksReplicas && len(m.awaited(s))+len(m.absentNodes(s)) == 0
		case held && s.lacksOwnHealthCheck():
			f.Starting = true
			f.Replayed = s.SlowStart
			f.Reason = "Its task must restart once more, to get back the start period of its health check."
			_, steps := m.describeHold(s)
			f.Remedy = steps.Sentences()
		case held && s.Updating:
			f.Starting = true
			f.Reason = "An update is replacing its tasks."
			f.Remedy = "Wait until the update has finished. `docker service ps " + s.Name + "` shows its progress."
			f.Monitored = !s.UpdateStarted.IsZero() && !slices.ContainsFunc(s.slots, func(t slot) bool {
				return t.State != "running" || t.Created.Before(s.UpdateStarted)
			})
		default:
			continue
		}
		all = append(all, f)
	}
	return all
}

// isReplaying reports whether a restored database has not become healthy yet. After repeated failures, a task must first outlive those.
func (m *Model) isReplaying(s *service, f Shortfall) bool {
	if !s.SlowStart || !slices.ContainsFunc(s.slots, func(t slot) bool { return t.State == "starting" }) {
		return false
	}
	return f.LastFailure.IsZero() || m.read.Sub(f.LastFailure) > MaxProbation
}

// lacksOwnHealthCheck reports whether a slow start has not ended, or its task has not been replaced yet.
func (s *service) lacksOwnHealthCheck() bool {
	isOutdated := s.StopsFirst && slices.ContainsFunc(s.slots, func(t slot) bool { return t.Restarts != s.Restarts })
	return s.SlowStart || isOutdated
}

// explainMisplaced reports whether tasks run without the data of their replica. It subtracts them from f.Running,
// and sets the reason and the remedy.
func (m *Model) explainMisplaced(s *service, f *Shortfall) (found bool) {
	hold, _ := s.Hold()
	if len(hold.Slots) == 0 {
		return false
	}
	expand := m.expander(s)
	for _, t := range s.slots {
		if d, wrong := s.misplaced(hold, t, expand); wrong && t.State == "running" {
			found = true
			f.Running = max(f.Running-1, 0)
			f.Waits = true
			f.Reason = fmt.Sprintf("Replica %d runs on %s, which does not have its %s.", t.Slot, m.nodeName(t.NodeID), d)
			f.Remedy = "Copy that data to the node, or run " + m.LocalRestore(s.Name).String() + "."
		}
	}
	return found
}

// countTasks sets f.Running and f.Starting, and f.Reason to the scheduler's error. It returns the
// number of replicas that have a task, and the state of one that does not run.
func (m *Model) countTasks(s *service, f *Shortfall) (replicas int, state string) {
	runs := map[slotKey]bool{}
	completed := m.completedReplicas(s)
	for _, key := range completed {
		runs[key] = true
		f.Running++
	}
	failures := m.failures(s)
	for _, t := range s.slots {
		key := s.keyOf(t)
		counted := runs[key]
		runs[key] = counted
		i, assigned := m.byID[t.NodeID]
		switch {
		case slices.Contains(completed, key):
		case !assigned:
			f.Reason = cmp.Or(f.Reason, t.Error)
		case !m.nodes[i].Ready:
			f.Starting, state = true, "Its node "+m.nodes[i].Name()+" is not ready."
		case failures[key].Repeated:
			state = "Its tasks keep failing."
			f.Starting = true // it may only be waiting for another service
			f.LastFailure = failures[key].last
		case t.State != "running":
			f.Starting, state = f.Starting || t.Desired == "running", fmt.Sprintf("A task on %s is %s.", m.nodes[i].Name(), t.State)
			f.Prepared = f.Prepared || t.State == "ready" || t.State == "starting"
		case !counted:
			runs[key] = true
			f.Running++
		}
	}
	return len(runs), state
}

// explain sets the reason and the remedy. f.Reason is the scheduler's error, if there is one.
func (m *Model) explain(s *service, f *Shortfall, state string) {
	own := s.withoutHold()
	scheduler := prefixed(" The scheduler reports: ", f.Reason)
	absent := m.absentNodes(s)
	switch {
	case m.countMatching(own) == 0:
		f.Waits, f.Reason = true, "No node matches "+cmp.Or(list(own.Constraints), "its platforms")+"."+scheduler
		f.Remedy = "Bring back a matching node, or change the constraint: `docker service update --constraint-rm OLD --constraint-add NEW " + s.Name + "`."
	case len(m.awaited(s)) > 0:
		reason, steps := m.describeHold(s)
		f.Reason, f.Remedy = reason, steps.Sentences()
		f.Waits = !f.Starting
	case len(absent) > 0:
		f.Reason = "It has no task on " + list(absent) + ", which the swarm lists as down."
		f.Remedy = "Start dockerd on " + list(absent) + ", or read its log if it is running. If a host is gone for good, run `docker node rm NODE`."
	case scheduler != "":
		f.Reason = strings.TrimSpace(scheduler)
		f.Remedy = "Start or activate an eligible node. `swarmdr services " + s.Name + "` shows what the service needs."
	default:
		f.Reason = cmp.Or(strings.TrimSpace(state+prefixed(" The last error is: ", s.lastError)), "It has no task.")
		f.Remedy = cmp.Or(m.remedyForHost(s).Sentences(), s.remedyForTask())
	}
}

// remedyForHost returns no step unless the last error of a service is a fault of the task's host.
//
// dockerd moves each VXLAN device into the namespace of its network, so one that the host lists is unused. Not even a restart
// removes it (libnetwork#1765; drivers/overlay/ov_network.go, setupSubnetSandbox).
func (m *Model) remedyForHost(s *service) remedy.Remedy {
	if !strings.Contains(s.lastError, "error creating vxlan interface: file exists") {
		return nil
	}
	host := m.nodeName(s.tasks[slices.IndexFunc(s.tasks, func(t *Task) bool { return t.Error == s.lastError })].NodeID)
	return remedy.Say("The fault is a leftover VXLAN device on %s, and not in the service", host).
		Say("On %s, run %s", host, remedy.Cmd("ip -brief link show type vxlan")).
		Say("For each name that begins with vx-, run %s", remedy.Cmd("ip link delete NAME")).
		Say("If there is none, reboot %s as in %s", host, remedy.Cmd("swarmdr runbook maintenance"))
}

func (s *service) remedyForTask() string {
	errorContains := func(text string) bool { return strings.Contains(strings.ToLower(s.lastError), text) }
	switch {
	case errorContains("bind source path does not exist"):
		return "Copy that path to the node. Swarm then starts the task again."
	case slices.ContainsFunc([]string{"no such image", "pull access denied", "failed to resolve reference"}, errorContains):
		return "Load or build image " + s.Image + " on the node, or push it to a registry. Swarm then starts the task again."
	}
	return "See `docker service ps --no-trunc " + s.Name + "` and `docker service logs " + s.Name + "`."
}

// Requirement is a volume, a bound path or an image that a node must have for a service.
type Requirement struct {
	Service string `json:"service"`
	Data
}

// Image is the Data.Kind of an image in a Requirement.
const Image = "image"

func (r Requirement) String() string { return fmt.Sprintf("%s (service %s)", r.Data, r.Service) }

// Requirements returns, by node ID, the local data of the services, and the images of their
// tasks that no registry has confirmed.
func (m *Model) Requirements() map[string][]Requirement {
	byNode := map[string][]Requirement{}
	for _, s := range m.services {
		for _, h := range m.homes(s) {
			for _, d := range h.Data {
				byNode[h.NodeID] = append(byNode[h.NodeID], Requirement{s.Name, d})
			}
		}
		if s.Image == "" || strings.Contains(s.Image, "@") {
			continue
		}
		for id := range m.taskNodes(s) {
			byNode[id] = append(byNode[id], Requirement{s.Name, Data{Image, s.Image}})
		}
	}
	return byNode
}

// taskNodes returns the IDs of the nodes that have a task of a service, or get one when they are back.
func (m *Model) taskNodes(s *service) map[string]bool {
	ids := map[string]bool{}
	for _, t := range s.slots {
		ids[cmp.Or(t.NodeID, t.home)] = true
	}
	for _, t := range s.abandoned {
		ids[t.NodeID] = true
	}
	for _, n := range m.idleHomes(s) {
		ids[n.ID] = true
	}
	for i := range m.nodes { // the history is no guide, because Swarm deletes the tasks of a node that is down for a day
		if n := &m.nodes[i]; s.Global && s.awaitsReturnOf(n) {
			ids[n.ID] = true
		}
	}
	delete(ids, "")
	return ids
}
