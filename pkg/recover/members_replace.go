package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// replace hands the place of an old node over, and removes that node unless it has a vote again.
func (m members) replace(ctx context.Context, old Node, to string) error {
	if err := m.handOver(ctx, old, to); err != nil {
		return err
	}
	return m.removeUnlessVoter(ctx, old.ID)
}

func (m members) removeUnlessVoter(ctx context.Context, id string) error {
	manager, s, err := m.list(ctx)
	if err != nil {
		return err
	}
	if n, listed := s.node(id); !listed || n.Voter {
		return nil
	}
	return manager.RemoveNode(ctx, id)
}

// handOver gives the node with the ID to the labels and the availability of an old node, and its place in
// node.id constraints and in holds. If old has no availability, the node keeps its own, and its own
// labels too. Only the ID of old must be set.
func (m members) handOver(ctx context.Context, old Node, to string) error {
	manager, s, err := m.list(ctx)
	if err != nil {
		return err
	}
	n, _ := s.node(to)
	labels := maps.Collect(maps.All(old.Labels))
	if old.Availability == "" {
		maps.Copy(labels, n.Labels)
	}
	if key := workload.ReplacesLabel(old.ID); m.mayRewrite != nil && old.Hostname != "" && labels[key] == "" {
		isAwaited, err := m.isAwaited(ctx, old.ID)
		if err != nil {
			return err
		}
		if isAwaited || n.Hostname != "" && old.Hostname != n.Hostname {
			labels[key] = old.Hostname
		}
	}
	if len(labels) > len(n.Labels) || old.Availability != "" {
		if err := manager.DressNode(ctx, to, labels, cmp.Or(old.Availability, n.Availability)); err != nil {
			return err
		}
	}
	return m.editServices(ctx, func(s workload.Service) func(*workload.Service) {
		hold, _ := s.Hold()
		switch names := s.NamesNode(old.ID); {
		case names && !m.mayRewrite(s):
			m.progress(fmt.Sprintf("service %s was not updated. Change node ID %s to %s in its constraints", s.Name, old.ID, to))
			return nil
		case names:
			m.progress(fmt.Sprintf("changing node ID %s to %s in the constraints of service %s", old.ID, to, s.Name))
		case !hold.HasHome(old.ID) || hold.IsRestoring(old.ID):
			return nil
		}
		return func(s *workload.Service) {
			s.ReplaceNodeID(old.ID, to)
			s.MoveHomeTo(old.ID, workload.Node{ID: to, Hostname: n.Hostname})
		}
	})
}

// isAwaited reports whether a held service has its data on a node.
func (m members) isAwaited(ctx context.Context, nodeID string) (bool, error) {
	d, err := m.editor(ctx)
	if err != nil {
		return false, err
	}
	swarm, err := d.Workloads(ctx)
	return slices.ContainsFunc(swarm.Services, func(s workload.Service) bool {
		hold, _ := s.Hold()
		return hold.HasHome(nodeID)
	}), err
}

// renameHosts changes node.hostname constraints. pinned has them by service ID, as they were before any
// change, and names maps old host names to new ones.
func (m members) renameHosts(ctx context.Context, pinned map[string][]string, names map[string]string) error {
	return m.editServices(ctx, func(s workload.Service) func(*workload.Service) {
		changes := workload.RenameHosts(pinned[s.ID], names)
		if !s.NeedsChanges(changes) {
			return nil
		}
		if !m.mayRewrite(s) {
			m.progress(fmt.Sprintf("service %s was not updated. Change %s in its constraints", s.Name, changes))
			return nil
		}
		m.progress(fmt.Sprintf("changing %s in the constraints of service %s", changes, s.Name))
		return func(s *workload.Service) { s.ChangeConstraints(changes) }
	})
}

// editServices updates each service for which editOf returns a function.
func (m members) editServices(ctx context.Context, editOf func(workload.Service) func(*workload.Service)) error {
	if m.mayRewrite == nil {
		return nil
	}
	d, err := m.editor(ctx)
	if err != nil {
		return err
	}
	swarm, err := d.Workloads(ctx)
	if err != nil {
		return err
	}
	for _, s := range slices.SortedFunc(slices.Values(swarm.Services), func(a, b workload.Service) int { return cmp.Compare(a.Name, b.Name) }) {
		if edit := editOf(s); edit != nil {
			if err := d.EditService(ctx, s.ID, edit); err != nil {
				return err
			}
		}
	}
	return nil
}

// editor returns a manager through which the services can be changed.
func (m members) editor(ctx context.Context) (ServiceEditor, error) {
	manager, _, err := m.list(ctx)
	if err != nil {
		return nil, err
	}
	editor, ok := manager.(ServiceEditor)
	if !ok {
		return nil, errors.New("the services must be changed, but the Docker client is not a ServiceEditor")
	}
	return editor, nil
}
