package lease

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"
)

// Confirm confirms the lease before a manager stops. The caller that asked the
// manager to stop must hold the lease, and the lease must name this manager.
// Confirm also renews the lease, so that nobody can take it over for its whole
// TTL, even if the holder has died. After ErrLost and any other error the
// manager must not stop.
func Confirm(ctx context.Context, s Store, t Token, node string) error {
	for {
		o, err := s.ReadLabels(ctx, Name)
		if errors.Is(err, ErrNotExist) {
			return fmt.Errorf("%w: there is none", ErrLost)
		}
		if err != nil {
			return err
		}
		h := ParseHolder(o.Labels)
		if h.Owner != t.Owner || h.Nonce != t.Nonce {
			return fmt.Errorf("%w: %s", ErrLost, h)
		}
		if h.Node != node {
			return fmt.Errorf("%w: it was not taken to stop this manager: %s", ErrLost, h)
		}
		o.Labels = maps.Clone(o.Labels)
		o.Labels[labelRenewed] = stamp(time.Now())
		err = s.UpdateLabels(ctx, o)
		if !errors.Is(err, ErrConflict) {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
}
