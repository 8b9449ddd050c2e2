package setup

import (
	"context"
	"errors"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// refusalTimeout is more than two of an agent's default intervals.
const refusalTimeout = 40 * time.Second

// retryingAgents repeats refused calls until a deadline. An agent refuses a manager that has
// joined since its last check.
type retryingAgents struct {
	remoteAgents
	deadline time.Time
	// onWait is called before the first retry.
	onWait func(rpc.Peer)
}

func (a *retryingAgents) Settings(ctx context.Context, p rpc.Peer) (s *rpc.Settings, err error) {
	err = a.retry(ctx, p, func() error {
		s, err = a.remoteAgents.Settings(ctx, p)
		return err
	})
	return s, err
}

func (a *retryingAgents) ExchangeSigners(ctx context.Context, p rpc.Peer, own string) (signer string, err error) {
	err = a.retry(ctx, p, func() error {
		signer, err = a.remoteAgents.ExchangeSigners(ctx, p, own)
		return err
	})
	return signer, err
}

func (a *retryingAgents) retry(ctx context.Context, p rpc.Peer, call func() error) error {
	for first := true; ; first = false {
		if err := call(); !errors.Is(err, rpc.ErrRefused) || !time.Now().Before(a.deadline) {
			return err
		}
		if first {
			a.onWait(p)
		}
		if err := await.Sleep(ctx, settingsInterval); err != nil {
			return err
		}
	}
}
