package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Forecast is what a recovery does for the data of one service on one node that has a backup.
type Forecast struct {
	Service string `json:"service"`
	// NodeID is the node that had the data.
	NodeID string `json:"node_id"`
	// Hostname is the host that gets the data, or else the one that had it.
	Hostname string          `json:"hostname"`
	Backup   *volumes.Backup `json:"backup"`
	// Skipped is a newer backup that is suspect.
	Skipped *volumes.Backup `json:"skipped,omitempty"`
	// Restores is false if the host is not part of the recovery, or if Problem is set.
	Restores bool   `json:"restores"`
	Problem  string `json:"problem,omitempty"`
}

// needsBackups reports whether a recovery must read the stores. A service without labels may have
// backups too, but they matter only if it lacks its data.
func needsBackups(services []workload.DataService, lacksData func(workload.DataService) bool) bool {
	return slices.ContainsFunc(services, func(s workload.DataService) bool { return workload.HasBackupLabel(s.Labels) || lacksData(s) })
}

// Forecasts returns what AfterRecovery will restore, and the backups of the hosts that the plan
// leaves alone. Of o it uses the source, Stopped and the names of the workers.
func Forecasts(ctx context.Context, h *host.Host, p *recovery.Plan, o RestoreOptions) (all []Forecast, err error) {
	guardOf := func(service string) workload.Guard {
		guard, _ := find(p.Services.Guards, func(g workload.Guard) bool { return g.Service == service })
		return guard
	}
	lacksData := func(s workload.DataService) bool {
		return len(guardOf(s.Name).Missing) > 0 || o.Stopped && len(s.Homes) == 0
	}
	if p.Services == nil || p.Services.Model == nil || !needsBackups(p.Services.Model.DataServices(), lacksData) {
		return nil, nil
	}
	inventory, index, _, err := readInventory(ctx, h, p.Evidence.Contents.ClusterID, p.Services.Model, o.At)
	if err != nil {
		return nil, err
	}
	for _, s := range inventory.Services {
		for _, home := range homesOf(s) {
			f := Forecast{Service: s.Name, NodeID: home.NodeID, Hostname: home.Hostname}
			f.Backup, f.Skipped = defaultBackup(itemOf(s, home))
			there, takesPart := find(p.Evidence.Hosts, func(h recovery.HostNeeds) bool { return h.NodeID == home.NodeID || h.Name == home.Hostname })
			replaced := slices.ContainsFunc(o.Workers, func(w host.Manager) bool { return w.Name == home.Hostname })
			if f.Backup == nil || takesPart && !guardOf(s.Name).IsMissing(home.NodeID) && !o.restoresStopped(s) {
				continue
			}
			if f.Restores = takesPart || replaced; takesPart {
				f.Hostname = there.Name
			}
			if f.Restores {
				if _, err := o.password(ctx, h, index, f.Backup); err != nil {
					f.Restores, f.Problem = false, err.Error()
				}
			}
			all = append(all, f)
		}
	}
	p.Warnings = append(p.Warnings, index.Warnings...)
	return all, nil
}

func (o RestoreOptions) restoresStopped(s *volumes.Service) bool {
	return o.Stopped && len(s.Homes) == 0 && s.Requested()
}

// AfterRecovery replaces the lost workers, and restores and releases each held service that has a
// backup and a ready node. It continues after the failure of a worker or a service, and returns the
// steps that it has begun.
func AfterRecovery(ctx context.Context, h *host.Host, o RestoreOptions) (steps []*Step, changed bool, failed error) {
	s, err := openSwarm(ctx, h)
	if err != nil {
		return nil, false, err
	}
	return s.newRestorer(ctx, o).afterRecovery(ctx)
}

func (r *restorer) afterRecovery(ctx context.Context) (steps []*Step, changed bool, failed error) {
	defer r.reportWarnings()
	lacksData := func(s workload.DataService) bool {
		hold, _ := s.Hold()
		return len(hold.Missing) > 0 || (r.Stopped || len(r.Workers) > 0) && len(s.Homes) == 0
	}
	if services := r.inventory.Model.DataServices(); slices.ContainsFunc(services, lacksData) || len(r.Workers) > 0 && needsBackups(services, lacksData) {
		failed = r.readBackups(ctx, r.At)
	}
	failed = errors.Join(failed, r.replaceWorkers(ctx))
	for _, s := range r.inventory.Services {
		s = cmp.Or(r.inventory.Service(s.ID), s) // the restore of a shared volume changes its hold
		planned, err := r.planAfterRecovery(ctx, s, steps)
		if steps, failed = append(steps, planned...), errors.Join(failed, err); len(planned) > 0 {
			failed = errors.Join(failed, r.carryOut(ctx, s, planned))
		}
	}
	changed, err := r.releaseRestored(ctx)
	return steps, changed || len(steps) > 0, errors.Join(failed, err)
}

func (r *restorer) planAfterRecovery(ctx context.Context, s *volumes.Service, earlier []*Step) (planned []*Step, failed error) {
	hold, _ := s.Hold()
	for _, home := range homesOf(s) {
		_, takesPart := r.logins[home.NodeID]
		isStopped := takesPart && r.restoresStopped(s)
		if len(r.inventory.Newest(s.Name)) == 0 || !isStopped && (len(hold.Missing) == 0 || !home.Awaited) {
			continue
		}
		// Whether to use the backup of this service instead is for the operator to decide.
		if other, ok := find(earlier, func(step *Step) bool { return !step.Done && step.covers(home) }); ok {
			failed = errors.Join(failed, fmt.Errorf("service %s stays held, because it shares data with service %s, whose restore has failed", s.Name, other.Service))
			continue
		}
		// The recovery itself reports a service that has no backup or no node.
		switch step, err := r.planStep(ctx, s, home); {
		case err == nil:
			planned = append(planned, step)
		case errors.Is(err, ErrNoBackup), errors.Is(err, ErrNoNode), isStopped && errors.Is(err, node.ErrHasData):
		default:
			failed = errors.Join(failed, fmt.Errorf("restore service %s: %w", s.Name, err))
		}
	}
	return planned, failed
}

// releaseRestored releases the services that have all their data from a shared volume, or from a run
// that was interrupted.
func (r *restorer) releaseRestored(ctx context.Context) (changed bool, failed error) {
	if r.index == nil {
		return false, nil
	}
	if err := r.refresh(ctx); err != nil {
		return false, err
	}
	for _, s := range r.inventory.Services {
		hold, _ := s.Hold()
		if len(hold.Restored) > 0 && !r.released[s.ID] && !slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return h.Awaited }) {
			changed, failed = true, errors.Join(failed, r.release(ctx, s))
		}
	}
	return changed, failed
}
