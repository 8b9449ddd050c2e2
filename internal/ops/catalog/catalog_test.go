package catalog

import (
	"errors"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
)

// Each store has its own retention, so a marker in the first store is not enough.
func TestProtectMarksEveryStoreThatHasTheSnapshot(t *testing.T) {
	w := deltatest.New(t, fixture.Copy(t, fixture.Plain).Dir)
	ctx, ref := t.Context(), string(w.Backup().Name)
	first, empty, second := w.Store.URL(), "file://"+t.TempDir(), "file://"+t.TempDir()
	h := host.New(config.Config{StateDir: t.TempDir()}, host.Options{Stores: []string{first, empty, second}})
	wantProtected := func(want bool) {
		t.Helper()
		for _, url := range []string{first, second} {
			c, err := Open(ctx, h.WithStores(url))
			require.NoError(t, err)
			d, err := c.Describe(ctx, ref, host.Latest{})
			if err != nil || (d.Protected != nil) != want {
				t.Errorf("%s: got %+v, %v; want protected %v", url, d, err, want)
			}
		}
	}
	c, err := Open(t.Context(), h)
	require.NoError(t, err)
	_, err = c.Copy(ctx, nil, host.Latest{}, []string{second})
	require.NoError(t, err)

	_, err = Protect(ctx, h, ref, host.Latest{}, Protection{Reason: "upgrade"})
	require.NoError(t, err)
	wantProtected(true)
	if _, err := Protect(ctx, h, ref, host.Latest{}, Protection{}); !errors.Is(err, ErrProtected) {
		t.Errorf("second marker: got %v, want ErrProtected", err)
	}
	_, err = Unprotect(ctx, h, ref, host.Latest{})
	require.NoError(t, err)
	wantProtected(false)
}
