package workload

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moby/swarmkit/v2/manager/constraint"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// recentUpdate is how long an update stays a suspect. After a minute of failures, the tasks no longer show when those
// began. A paused update is no better evidence, because it stays paused even if the next task works.
const recentUpdate = 24 * time.Hour

// Cause is why a service lacks tasks, and what to do. Reason has sentences, and no final period.
// Reason quotes no error of a node, because that may contain the password of a mount.
type Cause struct {
	Reason string
	Remedy remedy.Remedy
}

// CauseOf returns the zero Cause if the facts show none. dataNodes are the IDs of the nodes that have the local data
// of the service. No command in the remedy lets the service start on another node.
func (m *Model) CauseOf(name string, dataNodes []string) Cause {
	s := m.service(name)
	if s == nil {
		return Cause{}
	}
	var homes []string
	for _, id := range dataNodes {
		homes = append(homes, m.successor(id))
	}
	slices.Sort(homes)
	homes = slices.Compact(homes)
	if len(m.tied(s)) == 0 {
		homes = nil
	}

	if m.countMatching(s) == 0 {
		return m.unmetConstraint(s, homes)
	}
	if c := m.absentHome(s, homes); c.Reason != "" {
		return c
	}
	if steps := m.remedyForHost(s); steps != nil {
		return Cause{Remedy: steps}
	}
	if c := m.missingPath(s, homes); c.Reason != "" {
		return c
	}
	if c := m.failedUpdate(s, homes); c.Reason != "" {
		return c
	}
	if c := m.forgottenTask(s, homes); c.Reason != "" {
		return c
	}
	return m.givenUp(s, homes)
}

// LookAtTasks is the remedy for a service without a known Cause.
func LookAtTasks(service string) remedy.Remedy {
	return remedy.Say("For the cause, see %s and %s", remedy.Cmd("docker service ps --no-trunc", service), remedy.Cmd("docker service logs", service))
}

// dataNodesOfTasks returns the argument for CauseOf, as far as the tasks show it.
func (m *Model) dataNodesOfTasks(s *service) (ids []string) {
	for _, t := range s.tasks {
		if t.started() && (s.Global || len(s.slots) == 0) {
			ids = append(ids, t.NodeID)
		}
	}
	for _, t := range s.slots {
		if !s.Global && !s.lastStart[t.home].IsZero() {
			ids = append(ids, m.origin(s, t))
		}
	}
	return ids
}

func (m *Model) unmetConstraint(s *service, homes []string) Cause {
	c := Cause{Reason: "No node has the platform of its image"}
	if len(s.Constraints) > 0 {
		c.Reason = "No node meets its " + words.Plural(len(s.Constraints), "constraint ", "constraints ") + list(s.Constraints)
	}
	home := m.onlyNode(homes)
	switch {
	case len(m.tied(s)) == 0 || len(s.Constraints) == 0:
		c.Remedy = remedy.Say("Add such a node, or correct the service's placement")
	case len(homes) == 0:
		c.Remedy = remedy.Say("Correct the constraint or a node").
			Say("If the service has run before, only the node with its data may match").
			Say("%s names that node", remedy.Cmd("swarmdr volume list"))
	case home != nil && (s.Global || s.Replicas == 1):
		c.Reason += ". Its data is on " + home.Name()
		c.Remedy = m.matchAgain(s, home)
	case len(homes) == 1 && home == nil:
		c.Reason += ". The node with its data has left the swarm"
		c.Remedy = m.restoreElsewhere(s)
	default:
		c.Reason += ". Its data is on " + list(m.namesOf(homes))
		c.Remedy = remedy.Say("Correct the constraint or the nodes, so that only the nodes with its data match")
	}
	return c
}

// matchAgain prefers to give the node its labels back, because the next deployment would undo a change of the service.
func (m *Model) matchAgain(s *service, home *node) remedy.Remedy {
	const again = "To let it run on its data again, run %s"
	var force []string
	if len(s.slots) == 0 && !s.Global { // the restart policy allows no further task, even if a node matches again
		force = []string{"--force"}
	}
	var flags []string
	for _, text := range s.Constraints {
		if constraint.NodeMatches(parseConstraints([]string{text}), home.object) {
			continue
		}
		key, value, isEquality := strings.Cut(text, "==")
		label, isLabel := strings.CutPrefix(strings.TrimSpace(key), "node.labels.")
		if _, isSet := home.Labels[label]; !isEquality || !isLabel || isSet {
			return remedy.Say(again, m.returnCommands(s, home, force...)).Say("Put that constraint into its stack file too")
		}
		flags = append(flags, "--label-add", label+"="+strings.TrimSpace(value))
	}
	if flags == nil {
		return remedy.Say("Give it an image for the platform of %s", home.Name())
	}
	steps := remedy.Say(again, remedy.Cmd("docker node update", flags...).With(m.reference(home)))
	if force != nil {
		return steps.Then(forceUpdate(s))
	}
	return steps
}

func forceUpdate(s *service) remedy.Command {
	return remedy.Cmd("docker service update --force", s.Name)
}

func (m *Model) restoreElsewhere(s *service) remedy.Remedy {
	restore := m.LocalRestore(s.Name)
	restore.On = "NODE"
	update := remedy.Cmd("docker service update --detach")
	for _, text := range s.Constraints { // a constraint that another node meets may still exclude NODE
		update = update.With("--constraint-rm", text)
	}
	return remedy.Say("Do not let it start on another node without its data").
		Say("To restore its backup on a node, run %s", restore).
		Say("The service then stays held").
		Say("To start it there, run %s", update.With("--constraint-add", "node.hostname==NODE", s.Name)).
		Then(release(s.Name))
}

// absentHome applies if the only node with the data takes no tasks.
func (m *Model) absentHome(s *service, homes []string) Cause {
	home := m.onlyNode(homes)
	switch {
	case home == nil || !s.matches(home):
		return Cause{}
	case !home.Ready:
		ifLost := remedy.RunAfter("If it is lost", remedy.Cmd("swarmdr recover plan").On("a manager"))
		return Cause{"Its data is on " + home.Name() + ", which is down", remedy.Say("Start %s", home.Name()).And(ifLost)}
	case home.IsInactive():
		reason := fmt.Sprintf("Its data is on %s, whose availability is %s", home.Name(), home.Availability)
		return Cause{reason, remedy.RunAfter("If the work on that node is finished", m.activate(home))}
	}
	return Cause{}
}

// missingPath reads dockerd's error, because nothing else shows why a node has refused a task.
func (m *Model) missingPath(s *service, homes []string) Cause {
	i := slices.IndexFunc(s.tasks, func(t *Task) bool { return t.hasFailed() })
	if i < 0 {
		return Cause{}
	}
	failed := s.tasks[i]
	_, path, isMissing := strings.Cut(failed.Error, "bind source path does not exist: ")
	for _, mount := range s.Mounts {
		dir := BoundDirectory(mount.Options)
		if dir != "" && strings.Contains(failed.Error, "mount "+dir+":") && strings.Contains(failed.Error, "no such file or directory") {
			path, isMissing = dir, true
		}
	}
	if !isMissing {
		return Cause{}
	}

	host := m.nodeName(failed.NodeID)
	c := Cause{Reason: fmt.Sprintf("The path %s does not exist on %s", path, host)}
	if home := m.onlyNode(homes); home != nil && !s.matches(home) {
		c.Reason += ". Its data is on " + home.Name() + ", which its constraints exclude"
		c.Remedy = m.followOrReturn(s, home, host, path)
		return c
	} else if home != nil && home.ID != failed.NodeID { // Swarm tries each node that it may use
		host = home.Name()
		c.Reason += ". Its data was on " + host
	}
	if s.Previous != nil && s.Previous.HasOtherMounts {
		c.Remedy = remedy.Say("If the last update has named a wrong path, correct it")
	}
	c.Remedy = c.Remedy.Say("If it is on a disk or a share, mount that on %s, and Swarm starts the service again", host)
	if len(homes) == 0 {
		c.Remedy = c.Remedy.Say("Create the directory only if the service is new, because it would start without any earlier data")
		return c
	}
	c.Remedy = c.Remedy.Say("Do not create an empty directory there, because the service would start without its data")
	if m.Decide(s.Service).Action == BackUp {
		c.Remedy = c.Remedy.Say("Only if the files are lost, run %s", m.restoreOfPath(s, path))
	}
	return c
}

// followOrReturn is for a service that was pinned to a host without its data.
func (m *Model) followOrReturn(s *service, home *node, host, path string) remedy.Remedy {
	steps := m.ReturnSteps(s.Name, home.ID)
	if m.Decide(s.Service).Action == BackUp && home.Ready {
		restore := m.LocalRestore(s.Name)
		restore.From = home.Name()
		restore.On = host
		allow := remedy.Cmd("swarmdr setup --bind-path", path).On(host) // no task has mounted the path there
		steps = steps.Say("To take its newest data to %s instead, run %s", host, allow).
			Say("Then run %s", remedy.Cmd("swarmdr volume backup", s.Name)).Then(restore.Command())
	}
	return steps.Say("Do not create an empty directory on %s, because the service would start without its data", host)
}

// restoreOfPath leaves the other mounts of a service alone.
func (m *Model) restoreOfPath(s *service, path string) RestoreCommand {
	i := slices.IndexFunc(s.data, func(d Data) bool { return m.PlaceOf(s.Name, "", d).Path == filepath.Clean(path) })
	if i < 0 || len(s.data) == 1 {
		return m.LocalRestore(s.Name)
	}
	return RestoreCommand{Service: s.Name, Mounts: s.Targets(s.data[i])}
}

func (m *Model) failedUpdate(s *service, homes []string) Cause {
	if !m.failsSinceUpdate(s) {
		return Cause{}
	}
	c := Cause{"It was last updated at " + units.Time(s.UpdateStarted), LookAtTasks(s.Name)}
	if !m.mayLeaveHomes(s.withConstraints(s.Previous.Constraints), homes) {
		c.Remedy = c.Remedy.Say("If the update is at fault, run %s", remedy.Cmd("docker service rollback", s.Name))
		return c
	}
	pin := ""
	if home := m.onlyNode(homes); home != nil {
		pin = ", " + m.pin(home.ID)
	}
	c.Remedy = c.Remedy.
		Say("If the update is at fault, deploy the earlier version with a constraint to the node that has its data%s", pin).
		Say("A plain rollback could start it on another node")
	return c
}

func (m *Model) failsSinceUpdate(s *service) bool {
	// A release by swarmdr is an update too, and its rollback would bring the hold back.
	if s.Previous == nil || !s.Previous.HasOtherTasks || s.EndedHold != nil || s.UpdateStarted.IsZero() {
		return false
	}
	hasFailed := false
	for _, t := range s.tasks {
		if t.Created.Before(s.UpdateStarted) {
			continue
		}
		hasWorked := m.hasRunFor(t, maxFailedLifetime) || (t.started() && t.Changed.Sub(t.Created) > maxFailedLifetime)
		if hasWorked {
			return false
		}
		hasFailed = hasFailed || t.hasFailed()
	}
	// The service may have worked with its new mounts, and the earlier ones would then have older data.
	return hasFailed && !s.Previous.HasOtherMounts && m.read.Sub(s.UpdateStarted) < recentUpdate
}

// givenUp applies if Swarm creates no further task.
func (m *Model) givenUp(s *service, homes []string) Cause {
	if len(s.slots) > 0 || len(s.tasks) == 0 || m.read.Sub(s.tasks[0].Changed) <= longDelay {
		return Cause{}
	}
	if !slices.ContainsFunc(m.nodes, func(n node) bool { return n.takesTasks() && s.matches(&n) }) { // a global service gets none then
		return Cause{}
	}
	return Cause{"Its restart policy allows no further task", LookAtTasks(s.Name).And(m.startAgain(s, homes))}
}

// forgottenTask applies if a task waits for a node although one fits. The scheduler forgets a pending task after an update of its
// service (moby#53722). The model does not know every reason to wait, so the task's own error comes first.
func (m *Model) forgottenTask(s *service, homes []string) Cause {
	isPending := func(t slot) bool { return t.NodeID == "" && m.read.Sub(t.Created) > longDelay }
	hasNode := slices.ContainsFunc(m.nodes, func(n node) bool { return n.takesTasks() && s.matches(&n) })
	if !hasNode || !slices.ContainsFunc(s.slots, isPending) {
		return Cause{}
	}
	look := remedy.Say("%s shows why, but may be out of date", remedy.Cmd("docker service ps --no-trunc", s.Name))
	return Cause{"Its task has no node, although a ready node meets its constraints", look.And(m.startAgain(s, homes))}
}

// startAgain returns no step if a new task could start without its data.
func (m *Model) startAgain(s *service, homes []string) remedy.Remedy {
	home := m.onlyNode(homes)
	switch {
	case !m.mayLeaveHomes(s, homes):
		return remedy.Say("To start it again, run %s", forceUpdate(s))
	case home != nil && s.Replicas == 1:
		// Swarm creates no task for a new placement that the last task meets.
		return remedy.Say("To start it again on the node with its data, run %s", m.returnCommands(s, home, "--force"))
	}
	return nil
}

// mayLeaveHomes reports whether a new task could start without the data of its replica.
func (m *Model) mayLeaveHomes(s *service, homes []string) bool {
	if s.Global || len(m.tied(s)) == 0 {
		return false
	}
	if len(homes) == 0 { // no task has left a trace
		return m.countMatching(s) > 1
	}
	return slices.ContainsFunc(m.nodes, func(n node) bool { return s.matches(&n) && !slices.Contains(homes, n.ID) })
}

// onlyNode returns nil unless there is one ID, and that node is in the swarm.
func (m *Model) onlyNode(ids []string) *node {
	if len(ids) != 1 {
		return nil
	}
	if i, exists := m.byID[ids[0]]; exists {
		return &m.nodes[i]
	}
	return nil
}

func (m *Model) namesOf(ids []string) (names []string) {
	for _, id := range ids {
		names = append(names, m.nodeName(id))
	}
	slices.Sort(names)
	return names
}
