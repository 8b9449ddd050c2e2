package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/recover/holds"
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
	delete(labels, successor.AwaitedLabel)
	if old.Availability == "" {
		maps.Copy(labels, n.Labels)
	}
	if key := successor.Label(old.ID); m.mayRewrite != nil && old.Hostname != "" && labels[key] == "" {
		isHome, err := m.isHome(ctx, old.ID)
		if err != nil {
			return err
		}
		if isHome || (n.Hostname != "" && old.Hostname != n.Hostname) {
			labels[key] = old.Hostname
		}
	}
	if len(labels) > len(n.Labels) || old.Availability != "" {
		if err := manager.DressNode(ctx, to, labels, cmp.Or(old.Availability, n.Availability)); err != nil {
			return err
		}
	}
	return m.followNode(ctx, old.ID, workload.Node{ID: to, Hostname: n.Hostname}, true)
}

// share is like replace, for a target node that already has a place of its own. That node keeps its labels, and
// becomes active if the old node was. The holds keep waiting for the old node, so that a restore can distinguish
// the old node's data from the data of the other nodes.
func (m members) share(ctx context.Context, old Node, to string) error {
	manager, s, err := m.list(ctx)
	if err != nil {
		return err
	}
	n, isMember := s.node(to)
	if !isMember {
		return errors.New("the host that it shares has not joined the swarm")
	}
	labels := maps.Collect(maps.All(old.Labels))
	maps.DeleteFunc(labels, func(key, _ string) bool { return strings.HasPrefix(key, workload.DataLabelPrefix) })
	delete(labels, successor.AwaitedLabel)
	maps.Copy(labels, n.Labels)
	labels[successor.Label(old.ID)] = old.Hostname
	if old.Availability == workload.Active {
		n.Availability = workload.Active
	}
	if err := manager.DressNode(ctx, to, labels, n.Availability); err != nil {
		return err
	}
	if err := m.followNode(ctx, old.ID, workload.Node{ID: to}, false); err != nil {
		return err
	}
	return m.removeUnlessVoter(ctx, old.ID)
}

// followNode changes the node.id constraints, and with movesHomes the holds too.
func (m members) followNode(ctx context.Context, oldID string, to workload.Node, movesHomes bool) error {
	return m.editServices(ctx, func(s workload.Service) func(*workload.Service) {
		hold, _ := s.Hold()
		names := s.NamesNode(oldID)
		switch {
		case names && !m.mayRewrite(s):
			m.progress(fmt.Sprintf("service %s was not updated. Change node ID %s to %s in its constraints", s.Name, oldID, to.ID))
			return nil
		case names:
			m.progress(fmt.Sprintf("changing node ID %s to %s in the constraints of service %s", oldID, to.ID, s.Name))
		case !movesHomes || !hold.HasHome(oldID) || hold.IsRestoring(oldID):
			return nil
		}
		return func(s *workload.Service) {
			s.ReplaceNodeID(oldID, to.ID)
			if movesHomes {
				s.MoveHomeTo(oldID, to)
			}
		}
	})
}

// isHome reports whether a service has its data on a node.
func (m members) isHome(ctx context.Context, nodeID string) (bool, error) {
	d, err := m.editor(ctx)
	if err != nil {
		return false, err
	}
	swarm, err := d.Workloads(ctx)
	isData := func(r workload.Requirement) bool { return r.Kind != workload.Image }
	if slices.ContainsFunc(workload.New(swarm).Requirements()[nodeID], isData) {
		return true, err
	}
	return slices.ContainsFunc(swarm.Services, func(s workload.Service) bool {
		hold, _ := s.Hold()
		return hold.HasHome(nodeID)
	}), err
}

// changeConstraints updates the constraints of the services. all has the changes by service ID.
func (m members) changeConstraints(ctx context.Context, all map[string]workload.ConstraintChanges) error {
	return m.editServices(ctx, func(s workload.Service) func(*workload.Service) {
		changes := all[s.ID]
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
	if err := holds.RestoreUpdateSettings(ctx, d, swarm.Services); err != nil {
		return err
	}
	for _, s := range workload.New(swarm).Services() {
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
