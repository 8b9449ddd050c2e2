package cli

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

// TestLocksOfARefusedPlan: what stays must not lose its lock while nobody looks at a
// plan that was refused.
func TestLocksOfARefusedPlan(t *testing.T) {
	s := snapshottest.NewMem()
	for hours := range 5 {
		name := snapshot.NewName("c", "n", time.Now().Add(-time.Duration(hours)*time.Hour))
		for _, object := range []string{name.Archive(), name.Manifest()} {
			require.NoError(t, s.Put(t.Context(), object, func(io.Writer) error { return nil }))
		}
	}
	x := expirer{cfg: config.Config{StateDir: t.TempDir()}, policy: snapshot.Policy{Last: 2}, remove: true}
	e, err := x.expire(t.Context(), &library{s, x.cfg, nil}, time.Hour)
	shrink := (*snapshot.ShrinkError)(nil)
	if !errors.As(err, &shrink) || e.Done != nil || len(e.Extended) != 2 {
		t.Errorf("got %+v, %v", e, err)
	}
}
