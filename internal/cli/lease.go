package cli

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// seenFile returns the file in which this host records its observations of the lease.
func seenFile(cfg config.Config) string { return filepath.Join(cfg.StateDir, "lease-seen.json") }

const recoveryPurpose = "a recovery"

// recoveryLease takes the lease of the swarm for a recovery. It implements
// recovery.Lease.
type recoveryLease struct {
	cfg  config.Config
	wait time.Duration
	say  func(string)
}

// Hold implements recovery.Lease. It uses the same long TTL as for a stopped manager: a
// join may force an election, and nobody can renew the lease without a leader.
func (r recoveryLease) Hold(ctx context.Context, through recovery.Daemon, host string, work func(context.Context) error) error {
	keeper, ok := through.(interface{ LeaseStore() lease.Store })
	if !ok {
		return fmt.Errorf("take the lease of the swarm: %T keeps none", through)
	}
	st, err := through.Status(ctx)
	if err != nil {
		return fmt.Errorf("take the lease of the swarm: %w", err)
	}
	l, err := lease.Acquire(ctx, keeper.LeaseStore(), lease.Options{
		Owner: st.NodeID, Host: host, Purpose: recoveryPurpose, TTL: lease.TTLRaised, Wait: r.wait, Seen: seenFile(r.cfg),
		Waiting: func(err error) { r.say("waiting: " + err.Error()) },
		// A state directory runs one recovery at a time, so such a lease is stale.
		Gone: func(h lease.Holder) bool { return host != "" && h.Host == host && h.Purpose == recoveryPurpose },
	})
	if err != nil {
		return fmt.Errorf("take the lease of the swarm: %w", err)
	}
	defer releaseLease(ctx, l)
	return l.Keep(ctx, work)
}

// releaseLease releases a lease, even if ctx is done.
func releaseLease(ctx context.Context, l *lease.Lease) {
	if err := l.Close(ctx); err != nil {
		slog.Warn("cannot release the lease of the swarm: it will expire", "err", err)
	}
}
