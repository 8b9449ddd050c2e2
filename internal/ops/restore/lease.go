package restore

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

const leasePurpose = "a recovery"

// swarmLease takes the lease of the swarm for a recovery.
type swarmLease struct {
	RunOptions
	seenFile string
}

// Hold implements recovery.Lease. It uses the same long TTL as for a stopped manager: a join may force
// an election, and the lease cannot be renewed without a leader.
func (l swarmLease) Hold(ctx context.Context, through recovery.Daemon, host string, work func(context.Context) error) error {
	keeper, ok := through.(interface{ LeaseStore() lease.Store })
	if !ok {
		return fmt.Errorf("acquire the swarm's lease: %T does not support leases", through)
	}
	st, err := through.Status(ctx)
	if err != nil {
		return fmt.Errorf("acquire the swarm's lease: %w", err)
	}
	acquired := false
	err = lease.With(ctx, keeper.LeaseStore(), lease.Options{
		Owner: st.NodeID, Host: host, Purpose: leasePurpose, TTL: lease.TTLRaised, Wait: l.Wait, Seen: l.seenFile,
		Waiting: func(err error) { l.Progress("waiting: " + err.Error()) },
		// A state directory runs one recovery at a time, so such a lease is stale.
		Gone: func(h lease.Holder) bool { return host != "" && h.Host == host && h.Purpose == leasePurpose },
		ReleaseFailed: func(err error) {
			slog.Warn("cannot release the swarm's lease, which will expire by itself", "err", err)
		},
	}, func(ctx context.Context, _ *lease.Lease) error {
		acquired = true
		return work(ctx)
	})
	if err != nil && !acquired {
		return fmt.Errorf("acquire the swarm's lease: %w", err)
	}
	return err
}
