package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// RunAll is [Roll] through this host's dockerd and the agents of all managers. Each manager uses its
// own configuration, so only Mode, DataPolicy, LockWait and Progress of o apply. If newerThan is not
// zero, a manager with a younger snapshot is skipped.
//
// The result is nil if the agents cannot be found.
func RunAll(ctx context.Context, h *host.Host, o Options, newerThan time.Duration) (*RollResult, error) {
	o.setDefaults()
	client, err := h.Engine()
	if err != nil {
		return nil, err
	}
	st, err := client.Status(ctx)
	if err != nil {
		return nil, err
	}
	if st.State == engine.StateActive && !st.ControlAvailable {
		return nil, fmt.Errorf("back up all managers: %w", engine.ErrNotManager)
	}
	agents, err := FindAgents(ctx, h, func() (unlock.Key, error) { return h.UnlockKey(ctx) })
	if err != nil {
		return nil, err
	}
	defer agents.Client.Close()
	result, err := Roll(ctx, RollOptions{
		Swarm: client, Agent: agents, Mode: o.Mode, DataPolicy: o.DataPolicy,
		Progress: o.Progress, Warn: warner(h), NewerThan: newerThan,
		Newest: func(ctx context.Context, nodeID string) (time.Time, error) {
			return newestSnapshot(ctx, h, st.ClusterID+"/"+nodeID+"/", o.Mode)
		},
		Lease: lease.Options{
			Owner: st.NodeID, Host: st.Hostname, Purpose: "a rolling backup", Wait: o.LockWait, Seen: h.LeaseSeenFile(),
			Waiting: func(err error) { o.Progress("waiting: " + err.Error()) },
		},
	})
	return &result, err
}

// newestSnapshot returns the time of the newest good snapshot under prefix in any store, or
// the zero time. A cold snapshot counts for either mode.
func newestSnapshot(ctx context.Context, h *host.Host, prefix string, mode snapshot.Mode) (time.Time, error) {
	stores, err := h.Stores()
	if err != nil {
		return time.Time{}, err
	}
	trusted, err := h.TrustedSigners(ctx)
	if err != nil {
		return time.Time{}, err
	}
	o := snapshot.NewestOptions{Trusted: trusted, Now: time.Now(), Fits: func(m *snapshot.Manifest) bool {
		return m.Mode == snapshot.Cold || m.Mode == mode
	}}
	return health.NewestIn(stores, func(s snapshot.Store) (time.Time, error) { return health.NewestTime(ctx, s, prefix, o) })
}
