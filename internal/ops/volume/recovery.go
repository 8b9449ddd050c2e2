package volume

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/swarmdr/swarmdr/internal/host"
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
	// Restores is false if the host is not part of the recovery, or if Problem is set.
	Restores bool   `json:"restores"`
	Problem  string `json:"problem,omitempty"`
}

// Forecasts returns what AfterRecovery will restore, and the backups of the hosts that the plan
// leaves alone. Of o it uses the source and the names of the workers. It reads no store unless a
// service has labels for backups.
func Forecasts(ctx context.Context, h *host.Host, p *recovery.Plan, o RestoreOptions) (all []Forecast, err error) {
	if p.Services == nil || len(p.Services.Homes) == 0 {
		return nil, nil
	}
	index, err := ReadIndex(ctx, h, p.Evidence.Contents.ClusterID)
	if err != nil {
		return nil, err
	}
	newest, err := index.Newest(ctx, "", o.At)
	for _, service := range slices.Sorted(maps.Keys(p.Services.Homes)) {
		homes := p.Services.Homes[service]
		guard, _ := find(p.Services.Guards, func(g workload.Guard) bool { return g.Service == service })
		for _, home := range homes {
			f := Forecast{Service: service, NodeID: home.NodeID, Hostname: home.Hostname, Backup: volumes.ForHome(newest, service, home, homes)}
			there, takesPart := find(p.Evidence.Hosts, func(h recovery.HostNeeds) bool { return h.NodeID == home.NodeID || h.Name == home.Hostname })
			replaced := slices.ContainsFunc(o.Workers, func(w host.Manager) bool { return w.Name == home.Hostname })
			if f.Backup == nil || takesPart && !guard.IsMissing(home.NodeID) {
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
	return all, err
}

// AfterRecovery replaces the lost workers, and restores and releases each held service that has labels
// for backups, a backup and a ready node. It continues after the failure of a worker or a service,
// and returns the steps that it has begun.
func AfterRecovery(ctx context.Context, h *host.Host, o RestoreOptions) (steps []*Step, changed bool, failed error) {
	r, err := newRestorer(ctx, h, o)
	if err != nil {
		return nil, false, err
	}
	defer r.reportWarnings()
	failed = r.replaceWorkers(ctx)
	for _, s := range r.services {
		if now, err := r.service(s.ID); err == nil { // the restore of a shared volume changes its hold
			s = now
		}
		if hold, _ := s.Hold(); len(hold.Missing) == 0 || !workload.HasBackupLabel(s.Labels) {
			continue
		}
		if r.index == nil {
			if r.index, err = ReadIndex(ctx, h, r.self.ClusterID); err != nil {
				return nil, false, errors.Join(failed, err)
			}
		}
		newest, err := r.backupsOf(ctx, s.Name)
		if err != nil {
			return steps, len(steps) > 0, errors.Join(failed, err)
		}
		var planned []*Step
		for _, home := range s.Homes {
			if !home.Awaited {
				continue
			}
			// Whether to use the backup of this service instead is for the operator to decide.
			if other, ok := find(steps, func(step *Step) bool { return !step.Done && step.covers(home) }); ok {
				failed = errors.Join(failed, fmt.Errorf("service %s stays held, because it shares data with service %s, whose restore has failed", s.Name, other.Service))
				continue
			}
			// The recovery itself reports a service that has no backup or no node.
			if step, err := r.planStep(ctx, s, home, newest); err == nil {
				planned = append(planned, step)
			} else if !errors.Is(err, ErrNoBackup) && !errors.Is(err, ErrNoNode) {
				failed = errors.Join(failed, fmt.Errorf("restore service %s: %w", s.Name, err))
			}
		}
		if steps = append(steps, planned...); len(planned) > 0 {
			failed = errors.Join(failed, r.carryOut(ctx, s, planned))
		}
	}
	changed, err = r.releaseRestored(ctx)
	return steps, changed || len(steps) > 0, errors.Join(failed, err)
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
	for _, s := range r.services {
		hold, _ := s.Hold()
		if len(hold.Restored) > 0 && !r.released[s.ID] && !slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return h.Awaited }) {
			changed, failed = true, errors.Join(failed, r.release(ctx, s))
		}
	}
	return changed, failed
}
