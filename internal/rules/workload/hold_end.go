package workload

import (
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// A hold protects data, and not health. So it ends for a service that has its data even if the tasks fail, unless they could
// then start without that data.

// wasStoppedByConstraint is how a hold ends a task.
func (t Task) wasStoppedByConstraint() bool {
	return strings.Contains(t.Error, "no longer meets constraints")
}

func (t Task) hasFailed() bool {
	return (t.State == "failed" || t.State == "rejected") && !t.wasStoppedByConstraint()
}

// failsWithItsData reports whether a held service lacks nothing, and its last task that has ended has failed.
func (m *Model) failsWithItsData(s *service) bool {
	hold, held := s.Hold()
	if !held || len(hold.Restoring) > 0 || len(m.awaited(s)) > 0 {
		return false
	}
	i := slices.IndexFunc(s.tasks, func(t *Task) bool { return !t.wanted() })
	if i < 0 || !s.tasks[i].hasFailed() {
		return false
	}
	return !s.tasks[i].wasLostInRestart()
}

// withoutHold returns the service with its own placement.
func (s *service) withoutHold() *service {
	own := *s
	own.Unpin()
	own.constraints = parseConstraints(own.Constraints)
	return &own
}

// couldLeaveData reports whether a new task may start on another node than the last one, once no hold prevents that. A node that
// is down or drained counts, because it may return.
func (m *Model) couldLeaveData(s *service) bool {
	return !s.Global && len(m.tied(s)) > 0 && m.countMatching(s.withoutHold()) > 1
}

// PinArgs returns the flag of `docker service update` that keeps a service with its data, and its value. It returns nil if none
// is needed, or if the data is on several nodes.
func (m *Model) PinArgs(serviceName string) []string {
	s := m.service(serviceName)
	if s == nil || !m.couldLeaveData(s) {
		return nil
	}
	homes := m.homes(s)
	if len(homes) != 1 {
		return nil
	}
	return []string{"--constraint-add", "node.hostname==" + homes[0].Hostname}
}

// describeCompleteHold is describeHold for a service that has all its data.
func (m *Model) describeCompleteHold(s *service) (text string, steps remedy.Remedy) {
	whenRunning := remedy.Say("When its tasks run, release it with %s", release(s.Name))
	if own := s.withoutHold(); m.countMatching(own) == 0 && len(own.Constraints) > 0 {
		return "It has its data, but no node meets " + list(own.Constraints) + ".",
			remedy.Say("Correct its constraints, so that the node with its data meets them").And(whenRunning)
	}
	if text = m.whyHoldStays(s); text == "" {
		return "It may run only on the nodes that have its data.", whenRunning
	}
	if flag := m.PinArgs(s.Name); flag != nil {
		steps = remedy.Say("To end the hold now, pin the service with %s, and run %s", remedy.Cmd("docker service update --detach", flag...).With(s.Name), release(s.Name))
	}
	return text, steps.Say("When its tasks run, %s is enough", release(s.Name)).
		Say("Only if a task may start without its data, run %s", release(s.Name).With("--force"))
}

// whyHoldStays returns "" unless the tasks of a service with all its data end, and the next one could start elsewhere.
func (m *Model) whyHoldStays(s *service) string {
	if !m.couldLeaveData(s) || slices.ContainsFunc(s.tasks, func(t *Task) bool { return m.hasRunFor(t, MaxProbation) }) {
		return ""
	}
	if m.failsWithItsData(s) {
		return "It has its data, but its tasks fail. Swarm avoids a node on which tasks have failed, so without the hold it could start one without that data."
	}
	last := slices.IndexFunc(s.tasks, func(t *Task) bool { return !t.wanted() })
	if last >= 0 && s.tasks[last].State == "complete" && m.mustKeepRunning(s) {
		return "It has its data, but its tasks exit with 0, and are not known to have done so before. Without the hold, Swarm could start the next one without that data."
	}
	return ""
}

// pinAdvice is for a failing service that stays with its data only because the swarm has no other node.
func (m *Model) pinAdvice(s *service) string {
	if len(m.nodes) != 1 || s.Global || len(m.tied(s)) == 0 {
		return ""
	}
	other := m.nodes[0].Node
	other.ID, other.Hostname = "other", "other"
	if !New(Swarm{Nodes: []Node{other}}).MayRun(s.Service, other.ID) {
		return ""
	}
	return fmt.Sprintf(" Before another node joins, pin the service with %s, because Swarm avoids a node on which tasks have failed.",
		remedy.Cmd("docker service update --detach --constraint-add", m.pin(m.nodes[0].ID), s.Name))
}

// IsInSlowStart reports whether a service has SlowStart, or still has the task that began with it.
func (m *Model) IsInSlowStart(serviceName string) bool {
	s := m.service(serviceName)
	return s != nil && s.lacksOwnHealthCheck()
}
