package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/delta"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// storesTimeout is how long a plan waits for the stores.
const storesTimeout = 10 * time.Second

// warnOfNewer warns if a snapshot is ahead of the survivor's log: it may contain the only copy of a
// lost manager's last writes. The token ignores this check, so an unreachable store cannot block a
// recovery.
func warnOfNewer(ctx context.Context, h *host.Host, p *recovery.Plan) {
	if p.Situation != recovery.QuorumLost || p.Evidence.Snapshot != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, storesTimeout)
	defer cancel()
	for _, c := range h.StoreConfigs() {
		text, err := newerIn(ctx, h, c, p.Evidence.Contents)
		if err != nil && !errors.Is(err, snapshot.ErrNotExist) {
			text = fmt.Sprintf("cannot check whether a store has a snapshot that is newer than this log: %v", err)
		}
		if text != "" {
			p.Warnings = append(p.Warnings, text)
		}
	}
}

// newerIn returns "" if no snapshot in the store is ahead of the log.
func newerIn(ctx context.Context, h *host.Host, c config.Store, log snapshot.Contents) (string, error) {
	trusted, err := h.TrustedSigners(ctx)
	if err != nil {
		return "", err
	}
	return newerBy(ctx, h, c, trusted, log)
}

// newerBy is newerIn for other signers. Without any, it accepts each one.
func newerBy(ctx context.Context, h *host.Host, c config.Store, trusted []string, log snapshot.Contents) (string, error) {
	store, err := h.OpenMounted(c)
	if err != nil {
		return "", err
	}
	found, err := delta.FindPoint(ctx, store, snapshot.Latest, delta.PointInTime{}, snapshot.FindOptions{Cluster: log.ClusterID, Trusted: trusted, Now: time.Now()})
	if err != nil {
		return "", err
	}
	m, _, err := snapshot.Load(ctx, store, found.Name, trusted)
	if err != nil {
		return "", err
	}
	last := m.Contents
	if last.Term < log.Term || (last.Term == log.Term && last.Index <= log.Index) {
		return newerDeltas(ctx, store, log, m)
	}
	return fmt.Sprintf("snapshot %s in %s reaches index %d (term %d) and is newer than this log. Unless the swarm was rolled back since, you lose less with --snapshot %s --identity FILE",
		found.Name, store.URL(), last.Index, last.Term, found.Name), nil
}

// newerDeltas returns "" if no delta shipped since the snapshot base is ahead of the log.
func newerDeltas(ctx context.Context, store snapshot.Store, log snapshot.Contents, base *snapshot.Manifest) (string, error) {
	last := log.Index
	for _, merged := range []bool{true, false} {
		for d, err := range delta.List(ctx, store, delta.LogOf(base), merged, log.Index+1) {
			if err != nil {
				return "", err
			}
			if d.Leadership >= log.Term && d.Until.After(base.Created) {
				last = max(last, d.Last)
			}
		}
	}
	if last == log.Index {
		return "", nil
	}
	return fmt.Sprintf("the shipped log in %s reaches index %d and is newer than this log. Unless the swarm was rolled back since, you lose less with --snapshot latest --identity FILE", store.URL(), last), nil
}
