package delta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Expired counts the deltas that Expire removed, and those that it left: the store
// has locked them, or another signer has merged them.
type Expired struct {
	Removed int `json:"removed"`
	Locked  int `json:"locked"`
	Spared  int `json:"spared"`
}

var errOtherSigner = errors.New("another signer has merged it")

// Expire carries out a plan. It reads each merged delta before it removes the
// small ones. Without trusted verifiers both must have one signer, so that a
// planted delta displaces no real one. It may be killed at any time.
//
// It ends when the store fails. After a bad merged delta it continues, and returns
// the errors of Load.
func Expire(ctx context.Context, s snapshot.Store, plan *Plan, trusted []string) (Expired, error) {
	var done Expired
	if err := done.removeAll(ctx, s, plan.Old, nil); err != nil {
		return done, err
	}
	var bad []error
	for name, small := range plan.Merged {
		merged, err := Load(ctx, s, name, trusted)
		switch {
		case err == nil && len(trusted) > 0:
			err = done.removeAll(ctx, s, small, nil)
		case err == nil:
			err = done.removeAll(ctx, s, small, []string{merged.Signer})
		case !errors.Is(err, snapshot.ErrStore):
			bad, err = append(bad, fmt.Errorf("%d small deltas stay: %w", len(small), err)), nil
		}
		if err != nil {
			return done, err
		}
	}
	return done, errors.Join(bad...)
}

// removeAll removes deltas. If signers are given, it removes only theirs.
func (e *Expired) removeAll(ctx context.Context, s snapshot.Store, names []Name, signers []string) error {
	for some := range slices.Chunk(names, maxRequests) {
		var failed error
		for _, err := range inParallel(some, func(name Name) error { return remove(ctx, s, name, signers) }) {
			switch {
			case err == nil:
				e.Removed++
			case errors.Is(err, snapshot.ErrLocked):
				e.Locked++
			case errors.Is(err, errOtherSigner):
				e.Spared++
			default:
				failed = err
			}
		}
		if err := cmp.Or(ctx.Err(), failed); err != nil {
			return err
		}
	}
	return nil
}

func remove(ctx context.Context, s snapshot.Store, name Name, signers []string) error {
	if len(signers) > 0 {
		if _, err := Load(ctx, s, name, signers); errors.Is(err, snapshot.ErrUntrusted) {
			return errOtherSigner
		} else if errors.Is(err, snapshot.ErrStore) {
			return err
		}
	}
	if err := s.Delete(ctx, name.String()); err != nil {
		return storeError(s, err)
	}
	return nil
}
