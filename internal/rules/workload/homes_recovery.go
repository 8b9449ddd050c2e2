package workload

import (
	"slices"
	"time"
)

// Swarm starts the missing tasks of a service as soon as a recovered swarm has a leader. So a recovery must also know the home of a
// replica that is between two tasks, or whose tasks Swarm has forgotten.

// unknownHome is the home of a service that has no history and no backup, and that may run on several nodes.
var unknownHome = Home{NodeID: "unknown", Hostname: "an unknown node", Awaited: true}

// ForRecovery returns a model in which each task that Swarm may start has a home. recorded has the nodes on which the backups
// have seen the data in use, by service, with the most recent first.
func (m *Model) ForRecovery(recorded map[string][]Home) *Model {
	with := *m
	with.recordedHomes = recorded
	with.isForRecovery = true
	return &with
}

// missingHomes returns the homes of the tasks that a service lacks, beside its known ones.
func (m *Model) missingHomes(s *service, known map[string]Home) (all []Home) {
	_, isHeld := s.Hold()
	if !m.isForRecovery || s.Job || s.Finished || s.IsIncluded() || isHeld { // a hold has its homes
		return nil
	}
	if len(m.recordedHomes[s.Name]) == 0 && s.hasNeverRun() {
		return nil
	}
	if s.Global {
		return m.missingGlobalHomes(s, known)
	}

	missing := s.Replicas
	for _, h := range known {
		missing -= h.Tasks
	}
	add := func(h Home) {
		if missing > 0 {
			all = append(all, h)
			missing--
		}
	}
	var neverStarted []*Task
	for _, t := range s.lastOfEmptySlots() {
		switch nodeID := s.ranLastOn(t.Slot); {
		case !s.mayReplace(t):
			missing--
		case nodeID == "":
			neverStarted = append(neverStarted, t)
		default:
			add(m.homeOn(s, m.successor(nodeID), t.Slot))
		}
	}
	for _, recorded := range m.recordedHomes[s.Name] {
		h := m.homeOn(s, m.successor(recorded.NodeID), 0)
		h.Data = recorded.Data
		if _, isKnown := known[h.NodeID]; !isKnown && !slices.ContainsFunc(all, func(other Home) bool { return other.NodeID == h.NodeID }) {
			add(h)
		}
	}
	for _, t := range neverStarted {
		add(m.homeOn(s, m.successor(t.NodeID), t.Slot))
	}
	if missing > 0 && missing == s.Replicas {
		return m.guessHomes(s)
	}
	return all
}

// hasNeverRun reports whether Swarm still has the first task of a service, and none has started.
func (s *service) hasNeverRun() bool {
	hasFirstTask := len(s.tasks) > 0 && !s.Created.IsZero() && s.tasks[len(s.tasks)-1].Created.Sub(s.Created) < time.Second
	return hasFirstTask && !slices.ContainsFunc(s.tasks, (*Task).started)
}

// lastOfEmptySlots returns the newest assigned task of each replica that has no wanted one.
func (s *service) lastOfEmptySlots() (all []*Task) {
	isDone := map[int]bool{}
	for _, t := range s.slots {
		isDone[t.Slot] = t.home != ""
	}
	for _, t := range s.tasks {
		if !isDone[t.Slot] && t.NodeID != "" && t.Desired != "remove" {
			isDone[t.Slot] = true
			all = append(all, t)
		}
	}
	return all
}

// mayReplace is false for a one-shot task that has ended for good. A hold would run it again.
func (s *service) mayReplace(t *Task) bool {
	return !s.OneShot || t.Desired != "shutdown" || t.State == "rejected"
}

func (s *service) ranLastOn(slot int) (nodeID string) {
	if i := slices.IndexFunc(s.tasks, func(t *Task) bool { return t.Slot == slot && t.started() }); i >= 0 {
		return s.tasks[i].NodeID
	}
	return ""
}

// missingGlobalHomes returns the nodes that get a task, if they have had one or have a backup.
func (m *Model) missingGlobalHomes(s *service, known map[string]Home) (all []Home) {
	for i := range m.nodes {
		n := &m.nodes[i]
		if _, isKnown := known[n.ID]; isKnown || n.Availability == Drain || !s.matches(n) || m.runsOnRejoined(s, n) {
			continue
		}
		last := slices.IndexFunc(s.tasks, func(t *Task) bool { return t.NodeID == n.ID })
		hasBackup := slices.ContainsFunc(m.recordedHomes[s.Name], func(h Home) bool { return h.NodeID == n.ID })
		if (last >= 0 && s.mayReplace(s.tasks[last])) || (last < 0 && hasBackup) {
			all = append(all, m.homeOn(s, n.ID, 0))
		}
	}
	return all
}

// guessHomes is for a service of which nothing shows where it has run.
func (m *Model) guessHomes(s *service) []Home {
	allowed := slices.DeleteFunc(slices.Clone(m.nodes), func(n node) bool { return !s.matches(&n) })
	switch {
	case len(allowed) == 0, len(m.tied(s)) == 0: // it cannot start, or finds its data on each node
		return nil
	case len(allowed) == 1:
		return []Home{m.homeOn(s, allowed[0].ID, 1)}
	}
	home := unknownHome
	home.Data = s.data
	home.Tasks = s.Replicas
	return []Home{home}
}
