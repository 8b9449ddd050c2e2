package recover

import (
	"context"

	"github.com/swarmdr/swarmdr/pkg/recover/internal/worker"
)

var (
	// ErrNotWorker is returned by RedirectWorker for the directory of a manager.
	ErrNotWorker = worker.ErrNotWorker
	// ErrNoManagerReachable is returned by RedirectWorker when no manager of the worker's swarm answers at
	// any of the addresses.
	ErrNoManagerReachable = worker.ErrNoManagerReachable
	// ErrNeedsRestart is returned by RedirectWorker if the worker's list of managers is
	// unreadable. A restart replaces the list.
	ErrNeedsRestart = worker.ErrNeedsRestart
)

// Remote is a manager as a worker knows it, in the format of state.json. Its fields are:
//
//	NodeID string
//	Addr   string // HOST:PORT
type Remote = worker.Remote

// RedirectResult is the result of [RedirectWorker]. Its fields are:
//
//	NodeID   string   // the node ID of the worker
//	Managers []Remote // the managers that the worker knows now
//	Changed  bool     // false if it already knew them
type RedirectResult = worker.Result

// WorkerOptions redirect a worker to managers that have moved.
type WorkerOptions struct {
	Dir      string   // the swarm directory of the worker
	Managers []string // HOST:PORT, or HOST
	Prober   Prober
	// Relay forwards the old addresses to the new ones on this host until done returns true or ctx is
	// done. Without Relay, Control restarts dockerd, and with it the worker's containers.
	Relay    func(ctx context.Context, from, to []string, done func() (bool, error)) error
	Control  Control
	Progress func(text string)
}

// RedirectWorker makes a worker find its managers at new addresses. It identifies the managers
// by the certificates that they present there; the worker still checks them itself. It can
// be repeated at any time.
//
// Errors are ErrNotWorker, ErrNoManagerReachable, ErrOtherSwarm, ErrTimeout, and those of the file
// system, of Relay and of Control.
func RedirectWorker(ctx context.Context, o WorkerOptions) (*RedirectResult, error) {
	probe := func(ctx context.Context, addrs []string) []worker.Identity {
		all := make([]worker.Identity, len(addrs))
		for i, a := range o.Prober.Probe(ctx, addrs) {
			all[i] = worker.Identity{NodeID: a.NodeID, ClusterID: a.ClusterID}
		}
		return all
	}
	return worker.Redirect(ctx, worker.Options{
		Dir: o.Dir, Managers: o.Managers, Probe: probe, Relay: o.Relay, Control: o.Control, Progress: o.Progress,
	})
}

// ReadRemotes reads dockerd's last known list of managers from its swarm directory.
func ReadRemotes(dir string) ([]Remote, error) { return worker.ReadRemotes(dir) }
