package restore

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/catalog"
	"github.com/swarmdr/swarmdr/pkg/delta"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Rollback puts back the directory that the recovery with this token renamed, and asks the agents to
// start dockerd where they stopped it for that recovery.
func Rollback(ctx context.Context, h *host.Host, token string) (*recovery.Journal, error) {
	outage, err := uncheckedOutage(h)
	if err != nil {
		return nil, err
	}
	if err := outage.TakeOver(ctx); err != nil {
		return nil, err
	}
	o := recovery.RollbackOptions{
		Survivor: engine.Daemon{Client: outage.Client}, Control: outage, StateDir: h.Config.StateDir,
		Overlay: overlay{&Target{host: h, outage: outage}}, Prober: engine.Prober{},
	}
	if o.Key, err = h.UnlockKey(ctx); err != nil {
		return nil, err
	}
	j, err := recovery.OpenJournal(o.StateDir)
	if err != nil {
		return nil, err
	}
	outage.Dir = j.Plan.Evidence.Dir
	outage.ReplacesDir = true
	if key, err := journalKey(h, j, o.Key); err == nil { // most rollbacks need no key
		o.Key = key
	}
	if a := newAgents(h.Config, j.Plan.Evidence.Dir, func() fs.FS { return renamedDir(o.StateDir) }, o.Key); a != nil {
		defer a.close()
		o.Agents = a
	}
	j, err = recovery.Rollback(ctx, token, o)
	defer abandonTimeline(ctx, h, j) // the containers do not wait for a store
	if err != nil {
		return j, err
	}
	if err := outage.Containers().Finish(ctx); err != nil {
		return j, fmt.Errorf("the recovery is rolled back, but %w: %w", recovery.ErrServicesDown, err)
	}
	return j, nil
}

// abandonTimeline keeps a recovery that was rolled back from being the latest timeline, and from replacing the old hosts.
// j may be nil.
func abandonTimeline(ctx context.Context, h *host.Host, j *recovery.Journal) {
	if j == nil || j.Undo == nil || j.Undo.Finished.IsZero() || j.Undo.Kept == "" || len(h.StoreConfigs()) == 0 {
		return
	}
	const storeTimeout = 30 * time.Second
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	e := &j.Plan.Evidence
	err := catalog.AbandonTimeline(ctx, h, e.Contents.ClusterID, "a recovery was rolled back", func(t *delta.Timeline) bool { return hasBegun(j, t) })
	if err == nil {
		return
	}
	remedy := "Run `swarmdr status` on a manager of the real swarm, which prints the command that ends it."
	if s := e.Snapshot; s != nil && s.Timeline != "" {
		remedy = fmt.Sprintf("If the real swarm is timeline %s, run `swarmdr snapshot protect latest --timeline %[1]s --accept-breaks --reason rollback` on one of its managers.", s.Timeline)
	}
	h.Noticef("warning: the timeline of the recovery may still be `latest` in a store: %v. %s", err, remedy)
}

// hasBegun reports whether a recovery that was rolled back has begun a timeline. Only the encrypted log has the
// ID, but the timeline and the journal have their times from the same clock.
func hasBegun(j *recovery.Journal, t *delta.Timeline) bool {
	swapped := j.Undo.Begun
	for _, done := range j.Done {
		if j.Plan.Steps[done.Step].Kind == recovery.StepSwap {
			swapped = done.At
		}
	}
	return t.Cause == string(j.Plan.Situation) && !t.Started.Before(j.Begun) && !t.Started.After(swapped)
}

// renamedDir returns the recovered directory once the rollback has renamed it, and nil
// before. The directory that replaces it may belong to no swarm.
func renamedDir(stateDir string) fs.FS {
	j, err := recovery.OpenJournal(stateDir)
	if err != nil || j.Undo == nil || j.Undo.Kept == "" {
		return nil
	}
	return os.DirFS(j.Undo.Kept)
}

// Release starts the dockerd that is kept stopped for the recovery of another manager. It returns the
// Hold record that it released, or nil if there was none.
func Release(ctx context.Context, h *host.Host) (*recovery.Hold, error) {
	outage, err := h.Outage()
	if err != nil {
		return nil, err
	}
	return outage.Release(ctx, "")
}
