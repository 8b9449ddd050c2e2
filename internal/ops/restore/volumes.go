package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// DataPoint returns the time that the restored data must precede, or the zero time. For a recovery to an
// index, it is the time of that entry, or else of the snapshot.
func (t *Target) DataPoint(p *recovery.Plan, o Options) time.Time {
	switch s := p.Evidence.Snapshot; {
	case o.Snapshot.At.Index == 0 || s == nil:
		return o.Snapshot.At.Time
	case s.Replayed != nil && !s.Replayed.Time.IsZero():
		return s.Replayed.Time
	default:
		return s.Created
	}
}

func (t *Target) volumeOptions(p *recovery.Plan, o Options) volume.RestoreOptions {
	return volume.RestoreOptions{
		Source: volume.Source{Identities: o.Snapshot.Identities, AnySigner: o.Snapshot.AnySigner, At: t.DataPoint(p, o)},
		Hosts:  t.managers, Workers: t.workers, Stopped: p.Evidence.Snapshot != nil,
	}
}

// Forecasts returns which backups of volumes Run will restore. It adds a warning to the plan if the
// stores cannot be read, and for each questionable replacement of a worker.
func (t *Target) Forecasts(ctx context.Context, p *recovery.Plan, o Options) []volume.Forecast {
	for _, w := range t.workers {
		if err := checkWorker(ctx, p, w); err != nil {
			p.Warnings = append(p.Warnings, fmt.Sprintf("--worker %s: %v", w.Name, err))
		}
	}
	all, err := volume.Forecasts(ctx, t.host, p, t.volumeOptions(p, o))
	if err != nil {
		p.Warnings = append(p.Warnings, fmt.Sprintf("the backups of the volumes cannot be read, so their services may stay held: %v", err))
	}
	return all
}

func checkWorker(ctx context.Context, p *recovery.Plan, w host.Manager) error {
	if !slices.ContainsFunc(p.Evidence.Workers, func(old recovery.Worker) bool { return old.Hostname == w.Name }) {
		return errors.New("the swarm has no worker with that host name")
	}
	switch st, err := w.Client.Status(ctx); {
	case err != nil:
		return fmt.Errorf("the new host is unreachable: %w", err)
	case st.NodeID != "":
		return errors.New("the new host is already in a swarm")
	case st.Hostname != w.Name:
		return fmt.Errorf("the new host is named %s, so a constraint on the old host name will not match it", st.Hostname)
	}
	return nil
}

// restoreVolumes follows a finished recovery. A service whose restore fails stays held, so the next
// check of the services reports it.
func (t *Target) restoreVolumes(ctx context.Context, j *recovery.Journal, o Options, run RunOptions) (changed bool, err error) {
	options := t.volumeOptions(&j.Plan, o)
	options.Wait, options.Progress = run.Wait, run.Progress
	begun := time.Now()
	steps, changed, err := volume.AfterRecovery(ctx, t.host, options)
	for _, s := range steps {
		if s.Done {
			run.Progress(s.String())
		}
	}
	if len(steps) > 0 && err == nil { // the journal's duration ends before the restores
		run.Progress("Restoring the data took " + units.Seconds(time.Since(begun)) + ", in addition to the recovery of the swarm.")
	}
	if err != nil && ctx.Err() == nil {
		err = errors.Join(recovery.ErrServicesDown, err)
	}
	return changed || len(t.workers) > 0, err
}
