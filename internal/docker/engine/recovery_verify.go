package engine

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/moby/moby/api/types/events"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

const proofLabel = "swarmdr.proof"

// witnessTimeout bounds one attempt of Witness: an event comes at once, or the
// stream began too late for it.
const witnessTimeout = 3 * time.Second

// WriteProof implements recovery.Survivor.
func (d Daemon) WriteProof(ctx context.Context) (id string, err error) {
	r, err := query(ctx, d.Client, "create config", d.Client.api.ConfigCreate, client.ConfigCreateOptions{Spec: swarm.ConfigSpec{
		Annotations: swarm.Annotations{Name: "swarmdr-proof-" + rand.Text(), Labels: map[string]string{proofLabel: "1"}},
		Data:        []byte("written to verify that writes are accepted; safe to remove\n"),
	}})
	return r.ID, err
}

// RemoveProofs implements recovery.Survivor.
func (d Daemon) RemoveProofs(ctx context.Context) error {
	return d.Client.call(ctx, "remove configs", callTimeout, func(ctx context.Context) error {
		r, err := d.Client.api.ConfigList(ctx, client.ConfigListOptions{Filters: make(client.Filters).Add("label", proofLabel)})
		for _, c := range r.Items {
			_, removed := d.Client.api.ConfigRemove(ctx, c.ID, client.ConfigRemoveOptions{})
			err = errors.Join(err, removed)
		}
		return err
	})
}

// Witness implements recovery.Daemon with swarm events. A manager emits them when it applies
// its own log; unlike the control API, they are not proxied to the leader (moby
// daemon/cluster/noderunner.go, watchClusterEvents).
func (d Daemon) Witness(ctx context.Context, write func(ctx context.Context) (id string, err error)) error {
	if err := d.Client.call(ctx, "watch the swarm", callTimeout, func(context.Context) error { return nil }); err != nil {
		return err
	}
	moves := false
	for {
		seen, moved, err := d.witness(ctx, write)
		if seen {
			return nil
		}
		moves = moves || moved
		if err == nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if err != nil && moves {
			return fmt.Errorf("%w: %w", recovery.ErrCatchingUp, err)
		}
		if err != nil {
			return err
		}
	}
}

// witness reports whether the write's event arrived, and whether any did.
func (d Daemon) witness(ctx context.Context, write func(ctx context.Context) (id string, err error)) (seen, moved bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	stream := d.Client.api.Events(ctx, client.EventsListOptions{
		Filters: make(client.Filters).Add("scope", "swarm"),
	})
	id, err := write(ctx)
	if errors.Is(err, ErrNoLeader) { // a new voter may cause an election
		return false, false, pauseBeforeRetry(ctx, err)
	}
	if err != nil {
		return false, false, err
	}
	timeout := time.After(witnessTimeout)
	for {
		select {
		case m := <-stream.Messages:
			if m.Actor.ID == id && m.Action == events.ActionCreate {
				return true, true, nil
			}
			moved = true
		case err := <-stream.Err:
			return false, moved, pauseBeforeRetry(ctx, err)
		case <-timeout:
			return false, moved, nil
		}
	}
}

// pauseBeforeRetry returns err only if ctx is done during the pause.
func pauseBeforeRetry(ctx context.Context, err error) error {
	if cause := await.Sleep(ctx, time.Second); cause != nil {
		return fmt.Errorf("%w: %w", cause, err)
	}
	return nil
}
