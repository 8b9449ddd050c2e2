package recover

import "context"

// Lease is the right to stop managers of a swarm with a quorum. Only one operation in the
// whole swarm has it at a time.
type Lease interface {
	// Hold waits for the lease and takes it in the name of a host, through a manager that has a
	// quorum. It keeps the lease while work runs, and cancels the context of work if the lease is
	// lost. Without the lease, work does not start. If an earlier process of the same host still has
	// the lease, Hold takes it over at once.
	Hold(ctx context.Context, through Daemon, host string, work func(context.Context) error) error
}

func (r *runState) withLease(ctx context.Context, through Daemon, work func(context.Context) error) error {
	if r.o.Lease == nil {
		return work(ctx)
	}
	return r.o.Lease.Hold(ctx, through, r.plan().Evidence.Hostname, work)
}
