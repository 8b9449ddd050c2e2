package restore

import (
	"context"
	"fmt"
	"io/fs"
	"os"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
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
	if j, err = recovery.Rollback(ctx, token, o); err != nil {
		return j, err
	}
	if err := outage.Containers().Finish(ctx); err != nil {
		return j, fmt.Errorf("the recovery is rolled back, but %w: %w", recovery.ErrServicesDown, err)
	}
	return j, nil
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
