package engine

import (
	"context"
	"errors"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"
)

// unlockTimeout is above the longest election seen after an unlock, 23 s.
const unlockTimeout = 60 * time.Second

// Unlock sends the key (SWMKEY-1-…) and waits until the manager is up. An unlocked manager accepts any
// key.
//
// Without a quorum dockerd never answers, and Unlock returns ErrUnlockHangs after 60 s or at ctx's
// deadline. It returns ErrUnlockRefused for a wrong key. Errors never contain the key.
func (c *Client) Unlock(ctx context.Context, key string) error {
	const verb = "unlock manager"
	asked := false
	defer c.avoidOverlayRace(ctx)()
	err := c.call(ctx, verb, unlockTimeout, func(ctx context.Context) error {
		asked = true
		_, err := c.api.SwarmUnlock(ctx, client.SwarmUnlockOptions{Key: key})
		return err
	})
	switch {
	case err == nil, errdefs.IsConflict(err):
		return nil
	case asked && errors.Is(err, context.DeadlineExceeded):
		return &requestError{verb, ErrUnlockHangs, ErrUnlockHangs}
	case errdefs.IsUnauthorized(err), errdefs.IsInvalidArgument(err) && !errors.Is(err, ErrTooOld):
		return &requestError{verb, ErrUnlockRefused, ErrUnlockRefused}
	default:
		return err
	}
}

// UnlockKey returns the swarm's unlock key (SWMKEY-1-…), or "" if autolock is off. It
// needs a leader.
func (c *Client) UnlockKey(ctx context.Context) (string, error) {
	var key client.SwarmGetUnlockKeyResult
	err := c.call(ctx, "read unlock key", callTimeout, func(ctx context.Context) (err error) {
		key, err = c.api.SwarmGetUnlockKey(ctx)
		return err
	})
	return key.Key, err
}
