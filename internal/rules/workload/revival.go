package workload

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/moby/swarmkit/v2/api"
)

// Revival describes the nodes and data available to a removed service if it is recreated.
type Revival struct {
	// Present are the nodes that had its data and are still in the swarm. Missing are the
	// others, and those that are known to have lost the data.
	Present []Home `json:"present,omitempty"`
	Missing []Home `json:"missing,omitempty"`
	// Unmatched are the service's own constraints that no node meets.
	Unmatched []string `json:"unmatched_constraints,omitempty"`
	// Warnings name the risks that a hold does not remove.
	Warnings []string `json:"warnings,omitempty"`
	// Guard is nil if the service needs no hold. Its node label is the same in every call.
	Guard *Guard `json:"-"`
}

// Revivals returns, by ID, the Revival of the services of an earlier state on the nodes of m. lost
// reports whether a node that is still in the swarm is known to have lost its data.
func (m *Model) Revivals(earlier Swarm, lost func(Home) bool) map[string]Revival {
	earlier.Tasks = slices.Clone(earlier.Tasks)
	for i, t := range earlier.Tasks {
		if !t.started() { // it wrote nothing on its node
			earlier.Tasks[i].NodeID = ""
		}
	}
	then := New(earlier)
	all := map[string]Revival{}
	for _, s := range then.services {
		all[s.ID] = m.revival(s, then.homes(s), lost)
	}
	return all
}

func (m *Model) revival(s *service, homes []Home, lost func(Home) bool) Revival {
	own := *s
	own.Unhold()
	own.constraints = parseConstraints(own.Constraints)
	g := s.guard(homes, func(h Home) bool { return !h.Awaited && m.hasHost(h) && !lost(h) })
	r := Revival{Present: g.Present, Missing: g.Missing, Unmatched: m.unmatchedConstraints(&own), Warnings: s.revivalWarnings(homes)}
	canStray := !s.Global && slices.ContainsFunc(m.nodes, func(n node) bool {
		return own.matches(&n) && slices.ContainsFunc(homes, func(h Home) bool { return h.NodeID != n.ID })
	})
	if _, held := s.Hold(); !s.Job && (held || canStray || len(r.Missing) > 0) {
		r.Guard = &g
	}
	return r
}

// hasHost reports whether the node of a home is in the swarm, and its host has not rejoined under another ID.
func (m *Model) hasHost(h Home) bool {
	i, listed := m.byID[h.NodeID]
	return listed && (m.nodes[i].Ready || !slices.ContainsFunc(m.nodes, func(n node) bool { return n.Ready && n.Hostname == h.Hostname }))
}

// unmatchedConstraints returns all constraints if each matches a node, but no node matches them all.
func (m *Model) unmatchedConstraints(s *service) []string {
	matchesNone := func(constraints ...string) bool {
		return m.countMatching(&service{constraints: parseConstraints(constraints)}) == 0
	}
	if !matchesNone(s.Constraints...) {
		return nil
	}
	if alone := slices.DeleteFunc(slices.Clone(s.Constraints), func(c string) bool { return !matchesNone(c) }); len(alone) > 0 {
		return alone
	}
	return s.Constraints
}

func (s *service) revivalWarnings(homes []Home) (warnings []string) {
	text := s.unguarded(homes)
	switch {
	case len(s.data) == 0:
	case text != "":
		warnings = append(warnings, text)
	case len(homes) == 0:
		warnings = append(warnings, fmt.Sprintf("No task shows which node has its %s, so it may start without that data.", listData(s.data)))
	}
	if s.mountsUse(".Service.ID") {
		warnings = append(warnings, "The name of a mount contains the service ID, which changes, so it starts without that data.")
	}
	return warnings
}

// Unhold restores the original labels and placement of a held service.
func (s *Service) Unhold() {
	if _, held := s.Hold(); !held {
		return
	}
	s.Unpin()
	s.Labels = maps.Clone(s.Labels)
	delete(s.Labels, HeldLabel)
	delete(s.Labels, UpdateConfigLabel)
}

// EditSpec stores in spec the labels, the constraints and the limit per node that edit sets. After Unhold, it also
// restores the update settings.
func EditSpec(spec *api.ServiceSpec, edit func(*Service)) {
	p := cmp.Or(spec.Task.Placement, &api.Placement{})
	s := Service{Labels: spec.Annotations.Labels, Constraints: p.Constraints, MaxPerNode: int(p.MaxReplicas)}
	kept := s.Labels[UpdateConfigLabel]
	edit(&s)
	if kept != "" && s.Labels[UpdateConfigLabel] == "" {
		restoreUpdateSettings(spec, kept)
	}
	spec.Annotations.Labels = s.Labels
	p.Constraints = s.Constraints
	p.MaxReplicas = uint64(s.MaxPerNode)
	if p.Size() > 0 {
		spec.Task.Placement = p
	}
}
