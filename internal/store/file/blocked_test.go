package file

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/nastest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func putText(ctx context.Context, s *Store, name string, midway func()) error {
	return s.Put(ctx, name, func(w io.Writer) error {
		for range 3 {
			if _, err := io.WriteString(w, "text"); err != nil {
				return err
			}
			midway()
		}
		return nil
	})
}

func listNames(ctx context.Context, s snapshot.Store) (names []string, _ error) {
	for o, err := range s.List(ctx, "") {
		if err != nil {
			return nil, err
		}
		names = append(names, o.Name)
	}
	return names, nil
}

func TestAbandonedChangesAreHarmless(t *testing.T) {
	tier.Need(t, tier.E2E)
	nas := nastest.Start(t)
	s := New(nas.Dir)
	require.NoError(t, putText(t.Context(), s, "kept", func() {}))
	for name, change := range map[string]func(context.Context) error{
		"put": func(ctx context.Context) error { return putText(ctx, s, "torn", nas.SwitchOff) },
		"delete": func(ctx context.Context) error {
			nas.SwitchOff()
			// The attributes expire, so the removal blocks before its unlink.
			time.Sleep(1200 * time.Millisecond)
			return s.Delete(ctx, "kept")
		},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(2*time.Second, cancel)
		if err := change(ctx); !errors.Is(err, mounts.ErrBlocked) {
			t.Errorf("%s: got the error %v", name, err)
		}
		nas.SwitchOn()
		if names, err := listNames(t.Context(), s); !slices.Equal(names, []string{"kept"}) {
			t.Errorf("%s: the store has %q: %v", name, names, err)
		}
	}
}

// With cached attributes, the first call to block is the unlink itself, which nobody can take back.
func TestLateRemovalSparesANewObject(t *testing.T) {
	tier.Need(t, tier.E2E)
	nas := nastest.Start(t)
	s := New(nas.Dir)
	require.NoError(t, putText(t.Context(), s, "again", func() {}))
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(2*time.Second, cancel)
	nas.SwitchOff()
	if err := s.Delete(ctx, "again"); !errors.Is(err, mounts.ErrBlocked) {
		t.Fatalf("got the error %v", err)
	}

	time.AfterFunc(time.Second, nas.SwitchOn)
	// The object still exists if a busy machine has let the attributes expire.
	if err := putText(t.Context(), s, "again", func() {}); !errors.Is(err, snapshot.ErrExist) {
		require.NoError(t, err)
	}
	if names, err := listNames(t.Context(), s); !slices.Equal(names, []string{"again"}) {
		t.Errorf("the store has %q: %v", names, err)
	}
}

// The deadline is shorter than the wait, as the one of status is.
func TestDiskSpinsUp(t *testing.T) {
	tier.Need(t, tier.E2E)
	nas := nastest.Start(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	nas.SwitchOff()
	time.AfterFunc(15*time.Second, nas.SwitchOn)
	_, err := listNames(ctx, New(nas.Dir))
	require.NoError(t, err)
}
