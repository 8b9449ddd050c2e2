package restore

import (
	"context"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/portforward"
	"github.com/swarmdr/swarmdr/internal/host"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// WorkerOptions specify where the managers of a worker are now.
type WorkerOptions struct {
	// Dir is the swarm directory of the worker. The default is the directory that its dockerd uses.
	Dir string
	// Managers are addresses, IP or IP:PORT.
	Managers []string
	// Restart rewrites the addresses while dockerd is stopped, which restarts the containers.
	// Without it, the old addresses are forwarded to the new ones for some seconds.
	Restart bool
}

// RedirectWorker makes the worker on this host connect to managers that have moved. It
// reports its steps as notices of h.
func RedirectWorker(ctx context.Context, h *host.Host, o WorkerOptions) (*recovery.RedirectResult, error) {
	outage, err := uncheckedOutage(h)
	if err != nil {
		return nil, err
	}
	if err := outage.EnsureStarted(ctx); err != nil {
		return nil, err
	}
	w := recovery.WorkerOptions{
		Managers: o.Managers, Prober: engine.Prober{}, Control: outage,
		Progress: func(text string) { h.Noticef("%s", text) },
	}
	if w.Dir, err = h.SourceDir(ctx, o.Dir); err != nil {
		return nil, err
	}
	if o.Dir == "" {
		outage.Dir = w.Dir
	}
	if !o.Restart {
		w.Relay = portforward.Run
	}
	return recovery.RedirectWorker(ctx, w)
}
