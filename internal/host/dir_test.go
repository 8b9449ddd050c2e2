package host

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

func TestDirOfAStoppedEngine(t *testing.T) {
	for in, found := range map[string]bool{"swarm/raft": true, "swarm/certificates/swarm-node.crt": true, "swarm": false} {
		s := dockerd.Settings{DataRoot: t.TempDir()}
		require.NoError(t, os.MkdirAll(filepath.Join(s.DataRoot, in), 0o700))
		if dir, err := dirOnDisk(s, engine.ErrUnavailable); err == nil != found || found && dir != filepath.Join(s.DataRoot, "swarm") {
			t.Errorf("%s: %q, %v", in, dir, err)
		}
		// A malformed configuration may name another data root.
		s.ConfigErr, s.DataRootGuessed = errors.New("malformed"), true
		if dir, err := dirOnDisk(s, engine.ErrUnavailable); !errors.Is(err, s.ConfigErr) {
			t.Errorf("%s: %q, %v", in, dir, err)
		}
	}
}

// The local dockerd's files must not be used for another dockerd.
func TestDirOfAnotherEngine(t *testing.T) {
	for _, host := range []string{"unix:///nowhere.sock", "tcp://127.0.0.1:2375", "ssh://root@m1"} {
		if dir, err := New(config.Config{}, Options{DockerHost: host}).DirOnDisk(engine.ErrUnavailable); !errors.Is(err, ErrNoDir) || !errors.Is(err, engine.ErrUnavailable) {
			t.Errorf("%s: %q, %v", host, dir, err)
		}
	}
}

// A hanging dockerd does not block the lookup if its directory is found on disk.
func TestDirOfAHangingEngine(t *testing.T) {
	hangs := func(ctx context.Context) (string, error) {
		select {
		case <-time.After(20 * time.Second):
			return "fromFlag", nil
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
	for _, c := range []struct {
		name, onDisk, want string
		maxWait            time.Duration
	}{
		{"on disk", "found", "found", responseTimeout},
		{"not on disk", "", "fromFlag", responseTimeout + 20*time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			dir, err := dirInTime(t.Context(), hangs, func(cause error) (string, error) {
				if c.onDisk == "" {
					return "", cause
				}
				return c.onDisk, nil
			})
			if took := time.Since(begin); err != nil || dir != c.want || took > c.maxWait {
				t.Errorf("%s: %q after %s, %v", c.name, dir, took, err)
			}
		})
	}
}
