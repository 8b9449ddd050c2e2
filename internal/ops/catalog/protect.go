package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ErrProtected means that the snapshot already has a keep marker.
var ErrProtected = errors.New("the snapshot is already protected")

// Protection is the content of a keep marker.
type Protection struct {
	Reason, By string
	// AcceptBreaks also accepts the forks and backward steps in the cluster's snapshots so far.
	AcceptBreaks bool
}

// Protect exempts a snapshot from expiry, in each store that has it. It returns ErrProtected
// if all of them have the marker already. The latest snapshot of a named timeline can be accepted repeatedly.
func Protect(ctx context.Context, h *host.Host, ref string, of host.Latest, p Protection) (snapshot.Name, error) {
	if p.AcceptBreaks && ref == snapshot.Latest && of.Timeline != "" {
		return acceptNamed(ctx, h, of, p)
	}
	protect := snapshot.Protect
	if p.AcceptBreaks {
		protect = snapshot.AcceptBreaks
	}
	return markEverywhere(ctx, h, ref, of, func(ctx context.Context, store snapshot.Store, name snapshot.Name) error {
		err := protect(ctx, store, name, p.Reason, p.By)
		if errors.Is(err, snapshot.ErrExist) {
			return fmt.Errorf("%w: %w", ErrProtected, err)
		}
		return err
	})
}

// Unprotect removes the keep marker of a snapshot from each store.
func Unprotect(ctx context.Context, h *host.Host, ref string, of host.Latest) (snapshot.Name, error) {
	return markEverywhere(ctx, h, ref, of, snapshot.Unprotect)
}

// markEverywhere finds the snapshot in the first store and marks it in all, since each store
// has its own retention.
func markEverywhere(ctx context.Context, h *host.Host, ref string, of host.Latest, mark func(context.Context, snapshot.Store, snapshot.Name) error) (snapshot.Name, error) {
	first, err := h.Store()
	if err != nil {
		return "", err
	}
	found, err := h.FindSnapshot(ctx, first, ref, of, delta.PointInTime{})
	if err != nil {
		return "", err
	}
	var skipped, failed error
	marked := false
	for _, c := range h.StoreConfigs() {
		store, err := h.OpenMounted(c)
		if err == nil {
			err = mark(ctx, store, found.Name)
		}
		switch {
		case err == nil:
			marked = true
		case errors.Is(err, snapshot.ErrNotExist), errors.Is(err, ErrProtected):
			skipped = cmp.Or(skipped, err)
		default:
			failed = errors.Join(failed, err)
		}
	}
	if failed == nil && !marked {
		return found.Name, skipped
	}
	return found.Name, failed
}
