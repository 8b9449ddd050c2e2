package swarmgen_test

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// A real dockerd starts from generated directories, and lists their objects. Cases in which dockerd
// opens the log twice are omitted: a child process can inherit the first lock, and dockerd then fails
// with "file already locked" (about one start in ten on 26.1.5 and 28.5.2).
func TestDockerdStarts(t *testing.T) {
	tier.Need(t, tier.E2E)
	engines := labtest.Engines(t)
	l := labtest.Up(t, lab.Options{Dockerd: engines[len(engines)-2]})
	node, err := l.Node("m1")
	require.NoError(t, err)
	for _, name := range []string{"pkcs1-locked", "docker-1.12", "old-markers", "rotated", "segments-collected", "fernet-then-secretbox"} {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, l.Kill("m1"))
			require.NoError(t, os.RemoveAll(node.SwarmDir()))
			e := swarmgen.Named(t, name).Build(t, node.SwarmDir())
			require.NoError(t, l.Start(t.Context(), "m1"))
			checkListed(t, node, e)
		})
	}
}

func checkListed(t *testing.T, node *lab.Node, e swarmgen.Expect) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), tier.Timeout)
	defer cancel()
	c, err := node.Client()
	require.NoError(t, err)
	defer c.Close()
	if e.Locked {
		_, err := c.SwarmUnlock(ctx, client.SwarmUnlockOptions{Key: e.UnlockKey})
		require.NoError(t, err)
	}
	got := listed(ctx, t, c)
	if !slices.Equal(got, slices.Concat(e.Objects["service"], e.Objects["secret"])) {
		t.Errorf("dockerd lists %v, want %v", got, e.Objects)
	}
}

// listed waits for a leader and returns the IDs of services and secrets.
func listed(ctx context.Context, t *testing.T, c *client.Client) []string {
	t.Helper()
	for {
		services, err1 := c.ServiceList(ctx, client.ServiceListOptions{})
		secrets, err2 := c.SecretList(ctx, client.SecretListOptions{})
		if err := errors.Join(err1, err2); err == nil {
			var ids, more []string
			for _, s := range services.Items {
				ids = append(ids, s.ID)
			}
			for _, s := range secrets.Items {
				more = append(more, s.ID)
			}
			slices.Sort(ids)
			slices.Sort(more)
			return append(ids, more...)
		} else if ctx.Err() != nil {
			t.Fatal(err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}
