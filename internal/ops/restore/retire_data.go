package restore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// ErrServiceHeld is returned by PlanRetirement, because an undo could not tell that hold from its own.
var ErrServiceHeld = errors.New("is held")

// planRetiredData decides which services stop, which data is backed up, and which the operator must copy.
func planRetiredData(ctx context.Context, h *host.Host, e *recovery.Evidence, r *dockerd.Retirement) error {
	model, err := e.Workloads()
	if err != nil {
		return fmt.Errorf("find the local data of the services: %w", err)
	}
	inv := inventory.New(model, nil)
	if len(model.Services()) > 0 { // only the records show the backups that continue without their labels
		if inv, err = volumebackup.InventoryOf(ctx, h, r.ClusterID, model); err != nil {
			return err
		}
	}
	for _, s := range volumebackup.Writers(inv) {
		if _, held := s.Hold(); held {
			return fmt.Errorf("service %s %w", s.Name, ErrServiceHeld)
		}
		r.Stops = append(r.Stops, s.Name)
	}
	r.BacksUpData = slices.ContainsFunc(inv.Services, (*inventory.Service).Requested) || slices.ContainsFunc(model.Services(), inv.SavesImage)
	return listUncovered(r, inv, inv.Requests)
}

// listUncovered sets Data and WorkerData.
func listUncovered(r *dockerd.Retirement, inv *inventory.Inventory, isCovered func(nodeID string, d workload.Data) bool) error {
	needs := inv.Model.Requirements()
	volumes := filepath.Join(filepath.Dir(r.Dir), "volumes")
	own, err := withOtherVolumes(needs[r.NodeID], volumes)
	if err != nil {
		return err
	}
	needs[r.NodeID] = own
	r.Data = []dockerd.LocalData{}
	r.WorkerData = nil
	for _, n := range inv.Model.Nodes() {
		for _, need := range needs[n.ID] {
			if isCovered(n.ID, need.Data) || isSavedImage(inv, need) {
				continue
			}
			d := dockerd.LocalData{Service: need.Service, Kind: need.Kind, Source: need.Source, Shared: inv.Model.IsShared(need.Service, need.Data)}
			if n.ID == r.NodeID {
				d.Path = localPath(need.Data, volumes)
				r.Data = append(r.Data, d)
			} else {
				d.Hostname = n.Name()
				r.WorkerData = append(r.WorkerData, d)
			}
		}
	}
	return nil
}

func isSavedImage(inv *inventory.Inventory, need workload.Requirement) bool {
	return need.Kind == workload.Image && slices.ContainsFunc(inv.Model.Services(), func(s workload.Service) bool {
		return s.Name == need.Service && inv.SavesImage(s)
	})
}

// withOtherVolumes adds the volumes of plain containers, of VOLUME lines of images, and of services without a task.
func withOtherVolumes(needs []workload.Requirement, volumes string) ([]workload.Requirement, error) {
	entries, err := os.ReadDir(volumes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the volumes: %w", err)
	}
	for _, entry := range entries {
		d := workload.Data{Kind: workload.Volume, Source: entry.Name()}
		if entry.IsDir() && !slices.ContainsFunc(needs, func(r workload.Requirement) bool { return r.Data == d }) {
			needs = append(needs, workload.Requirement{Data: d})
		}
	}
	return needs, nil
}

func localPath(d workload.Data, volumes string) string {
	switch {
	case d.Kind == workload.Bind:
		return d.Source
	case d.Kind == workload.Volume && !exists(filepath.Join(volumes, d.Source, "opts.json")):
		return filepath.Join(volumes, d.Source, "_data")
	}
	return ""
}

func (r retirer) prepareData(ctx context.Context) error {
	r.announce(RetirePrepare)
	move, err := volumebackup.OpenMove(ctx, r.host, r.progress)
	if err != nil {
		return err
	}
	return move.Prepare(ctx, r.Stops)
}

// backUpData is repeated in full after an interruption, because a service may have run meanwhile.
func (r retirer) backUpData(ctx context.Context) error {
	r.announce(RetireBackUpData)
	if err := r.startEngine(ctx); err != nil {
		return err
	}
	move, err := r.openMove(ctx)
	if err != nil {
		return err
	}
	if err := move.Stop(ctx, r.Stops); err != nil {
		return err
	}
	inv, err := move.BackUp(ctx)
	if err != nil {
		return err
	}
	return listUncovered(r.Retirement, inv, func(nodeID string, d workload.Data) bool {
		b, _ := inv.BackupContaining(nodeID, d)
		return b != nil && b.Started.After(r.Begun)
	})
}

func (r retirer) startServices(ctx context.Context) (stillHeld []error, err error) {
	if len(r.Stops) == 0 {
		return nil, nil
	}
	move, err := r.openMove(ctx)
	if err != nil {
		return nil, err
	}
	return move.Start(ctx, r.Stops)
}

func (r retirer) openMove(ctx context.Context) (volumebackup.Move, error) {
	move, err := volumebackup.OpenMove(ctx, r.host, r.progress)
	if err != nil {
		return move, err
	}
	return move, move.AwaitNodes(ctx, r.Stops)
}
