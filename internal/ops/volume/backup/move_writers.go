package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
)

// ErrStillWriting means that a Move would lose writes.
var ErrStillWriting = errors.New("could write to its data after the last backup")

// InventoryOf returns the inventory of the swarm in a log, with its newest backups.
func InventoryOf(ctx context.Context, h *host.Host, cluster string, model *workload.Model) (*inventory.Inventory, error) {
	inv, _, err := volume.ReadSnapshotInventory(ctx, h, cluster, model, time.Time{})
	return inv, err
}

// Writers returns the services that a Move must stop, because they can write to data that gets backups. It omits
// those that an update would run again.
func Writers(inv *inventory.Inventory) (all []*inventory.Service) {
	for _, s := range inv.Services {
		writes := slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return writesOn(inv, s, h.NodeID) })
		if writes && !s.Job && !s.Finished {
			all = append(all, s)
		}
	}
	return all
}

func writesOn(inv *inventory.Inventory, s *inventory.Service, nodeID string) bool {
	it := volume.ItemOf(s, workload.Home{NodeID: nodeID})
	return it != nil && slices.ContainsFunc(it.Data, func(d workload.Data) bool {
		isWritable := slices.ContainsFunc(s.MountsOf(d), func(m workload.Mount) bool { return !m.ReadOnly })
		return isWritable && getsBackups(inv, inv.Model.PlaceOf(s.Name, nodeID, d))
	})
}

// getsBackups reports whether any part of a place gets backups, of whichever service.
func getsBackups(inv *inventory.Inventory, at workload.Place) bool {
	var wanted workload.Places
	for _, s := range inv.Services {
		if s.IsIncluded() {
			wanted = append(wanted, inv.Model.PlacesOf(s.Name, at.NodeID, s.LocalData()...)...)
		}
		for _, it := range s.Items {
			wanted = append(wanted, inv.Model.PlacesOf(s.Name, it.NodeID, s.Wanted(it)...)...)
		}
	}
	return slices.ContainsFunc(wanted, at.Overlaps)
}

// findWriter returns ErrStillWriting if a running container can write to data that gets backups. It ignores the
// services with the names in except.
func findWriter(ctx context.Context, s *volume.Swarm, except []string) error {
	for _, n := range s.Nodes {
		mayHaveWriter := slices.ContainsFunc(s.Inventory.Services, func(one *inventory.Service) bool {
			it := volume.ItemOf(one, workload.Home{NodeID: n.ID})
			if it == nil || (!n.Ready && len(it.InUse) == 0) {
				return false
			}
			return len(one.Wanted(it)) > 0 || writesOn(s.Inventory, one, n.ID)
		})
		if !mayHaveWriter {
			continue
		}
		if err := findWriterOn(ctx, s, n, except); err != nil {
			return err
		}
	}
	return nil
}

func findWriterOn(ctx context.Context, s *volume.Swarm, n workload.Node, except []string) error {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	running, err := s.Call(ctx, n, node.Request{Op: node.Survey}, func(string) {})
	if err != nil {
		return fmt.Errorf("list the containers on %s: %w", n.Name(), err)
	}
	for _, c := range running.Outside {
		if slices.ContainsFunc(c.Data, func(d workload.Data) bool { return getsBackups(s.Inventory, s.Inventory.Model.PlaceOf("", n.ID, d)) }) {
			return fmt.Errorf("container %s on %s %w", c.Name, n.Name(), ErrStillWriting)
		}
	}
	for _, task := range running.Tasks {
		service := s.Inventory.Service(task.ServiceID)
		if service != nil && !slices.Contains(except, service.Name) && writesOn(s.Inventory, service, n.ID) {
			return fmt.Errorf("service %s on %s %w", service.Name, n.Name(), ErrStillWriting)
		}
	}
	return nil
}
