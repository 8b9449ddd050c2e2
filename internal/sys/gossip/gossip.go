// Package gossip repairs the gossip of overlay networks. It introduces nodes that have lost each other.
// It also has the waits and retries for a dockerd that runs without overlay networks, whose gossip port
// stays closed until the next restart. That can follow an unlock from another host.
package gossip

import (
	"context"
	"errors"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const (
	// openTimeout is how long to wait for the gossip port of a running dockerd. The port normally
	// opens within a second.
	openTimeout = 30 * time.Second
	interval    = 250 * time.Millisecond
)

// ErrClosed is returned by Repair if the restarts did not help.
var ErrClosed = errors.New("restarts did not help")

// Repair waits until open returns true, and calls restart if that takes too long, up to
// maxRestarts times. It returns ErrClosed, the error of restart, or the context's error.
func Repair(ctx context.Context, maxRestarts int, open func(context.Context) bool, restart func(context.Context) error) error {
	for restarts := 0; !awaitOpen(ctx, open); restarts++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		if restarts == maxRestarts {
			return ErrClosed
		}
		if err := restart(ctx); err != nil {
			return err
		}
	}
	return nil
}

// awaitOpen does not pass its timeout to open, which might mistake an interrupted check for success.
func awaitOpen(ctx context.Context, open func(context.Context) bool) bool {
	limited, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	return await.Until(limited, interval, func() (bool, error) { return open(ctx) && ctx.Err() == nil, nil }) == nil
}
