package delta_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/delta"
)

func TestOversizedDeltaIsNotCalledDamaged(t *testing.T) {
	r, log := newRig(t), logOf("a1 b1")
	name := r.Put(r.sealer, delta.Batch{Prev: delta.PointOf(log[0]), Entries: log[1:], Leadership: 1})
	require.NoError(t, r.Store.Delete(t.Context(), name.String()))
	require.NoError(t, delta.Put(t.Context(), r.Store, name, make([]byte, delta.MaxObject+1)))
	_, err := delta.Load(t.Context(), r.Store, name, nil)
	_, chain := r.resolve("a1|", delta.ResolveOptions{})
	for _, err := range []error{err, chain.Break} {
		if !errors.Is(err, delta.ErrTooLarge) || !errors.Is(err, delta.ErrDamaged) || strings.Contains(err.Error(), "damaged") {
			t.Errorf("got %v", err)
		}
	}
}
