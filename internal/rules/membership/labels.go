package membership

import (
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// The autopilot's own node labels.
const (
	// Label names the autopilot's last step on that node.
	Label = "swarmdr.autopilot"
	// ownSpareLabel marks a spare that cannot have the label of Policy.Spares.
	ownSpareLabel = "swarmdr.spare"
	// undrainedLabel marks a manager that only its tasks keep from being drained like the others.
	undrainedLabel = "swarmdr.undrained"
	// ineligibleLabel marks a spare whose promotion has failed. Only an operator removes it.
	ineligibleLabel = "swarmdr.ineligible"
	// labelSet is the value of the last three.
	labelSet = "true"
)

// lastStepIs reports whether a step of that kind made the autopilot's last write to the node.
func (n Node) lastStepIs(kind Kind) bool { return strings.HasPrefix(n.Labels[Label], string(kind)) }

// spareLabel returns the configured label that marks spares.
func (p Policy) spareLabel() (key, value string) {
	key, value, _ = strings.Cut(p.Spares, "=")
	return key, value
}

// spareLabels returns the labels of a node that mark it as a spare.
func (p Policy) spareLabels(n Node) map[string]string {
	key, value := p.spareLabel()
	found := map[string]string{ownSpareLabel: labelSet}
	found[key] = value
	maps.DeleteFunc(found, func(key, value string) bool {
		have, ok := n.Labels[key]
		return !ok || have != value
	})
	return found
}

// HasSpareLabel reports whether a label marks the node as a spare, whatever its role.
func (p Policy) HasSpareLabel(n Node) bool { return len(p.spareLabels(n)) > 0 }

// Relabel returns the labels that a node has after the step. It changes the value of no label,
// even if somebody has set one since the decision.
func (s *Step) Relabel(labels map[string]string) map[string]string {
	after := map[string]string{}
	maps.Copy(after, s.AddLabels)
	for key, value := range labels {
		if drop, ok := s.DropLabels[key]; !ok || drop != value {
			after[key] = value
		}
	}
	return after
}

func (s *Step) labelChange(n Node) workload.Change {
	return workload.SetLabels(n.ID, s.Relabel(n.Labels))
}

// markSpare adds a label to the step that makes n a spare, and returns the impact of the step. It uses
// the configured label, unless n already uses that key or a service would be affected.
func (d *decider) markSpare(s *Step, n Node, impactOf func(labels workload.Change) workload.Impact) workload.Impact {
	others := s.AddLabels
	try := func(key, value string) workload.Impact {
		s.AddLabels = map[string]string{key: value}
		maps.Copy(s.AddLabels, others)
		return impactOf(s.labelChange(n))
	}
	key, value := d.spareLabel()
	if impact := try(key, value); impact.IsZero() && s.Relabel(n.Labels)[key] == value {
		return impact
	}
	return try(ownSpareLabel, labelSet)
}

// missingLabels returns the labels that a replaced host had, and that its new node is to get.
//
// A data label states that the host has the data of a held service. It is restored only if the
// host has kept its disk and the service is still held. If the disk may be new, unconfirmed has
// the names of those services.
func (d *decider) missingLabels(r Replaced, back Node) (missing map[string]string, unconfirmed []string) {
	missing = maps.Clone(r.Labels)
	maps.DeleteFunc(missing, func(key, _ string) bool {
		if _, has := back.Labels[key]; has || back.ID == r.ID || key == Label || key == undrainedLabel {
			return true
		}
		if !strings.HasPrefix(key, workload.DataLabelPrefix) {
			return false
		}
		held := d.services().Held()
		i := slices.IndexFunc(held, func(h workload.Held) bool { return h.NodeLabel == key })
		if i >= 0 && !d.keptDisk(r) {
			unconfirmed = append(unconfirmed, held[i].Name)
		}
		return i < 0 || !d.keptDisk(r)
	})
	slices.Sort(unconfirmed)
	return missing, unconfirmed
}

func (d *decider) lacksLabels(r Replaced, back Node) bool {
	missing, unconfirmed := d.missingLabels(r, back)
	return len(missing)+len(unconfirmed) > 0
}

func formatLabels(labels map[string]string) string {
	var all []string
	for key, value := range labels {
		all = append(all, key+"="+value)
	}
	slices.Sort(all)
	if len(all) == 1 {
		return "the label " + all[0]
	}
	return "the labels " + strings.Join(all, ", ")
}
