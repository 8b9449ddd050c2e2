package keyring_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// engineWithKey is a fake, because a real dockerd cannot be stopped between a rotation and the
// re-encryption of its node key.
func engineWithKey(t *testing.T, key unlock.Key) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Api-Version", "1.44")
		fmt.Fprintf(w, `{"UnlockKey": %q}`, key.Reveal())
	}))
	t.Cleanup(server.Close)
	return "tcp://" + server.Listener.Addr().String()
}

func TestFollow(t *testing.T) {
	swarm, old, next := fixture.Copy(t, fixture.Autolock), generateKey(t), generateKey(t)
	for name, c := range map[string]struct {
		inFile, inSwarm, want   unlock.Key
		off, followed, wantsErr bool
	}{
		"rotated":             {inFile: old, inSwarm: swarm.Key, want: swarm.Key, followed: true},
		"no file":             {inSwarm: swarm.Key, want: swarm.Key, followed: true},
		"not switched yet":    {inFile: swarm.Key, inSwarm: next, want: swarm.Key},
		"rotated twice":       {inFile: old, inSwarm: next, want: old, wantsErr: true},
		"not asked to follow": {inFile: old, inSwarm: swarm.Key, want: old, off: true},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "unlock-key")
			if !c.inFile.IsZero() {
				require.NoError(t, keyring.Write(path, c.inFile))
			}
			h := host.New(config.Config{UnlockKeyFile: path, FollowUnlockKey: !c.off}, host.Options{DockerHost: engineWithKey(t, c.inSwarm)})
			defer h.Close()
			followed, err := keyring.Follow(t.Context(), h, swarm.Dir)
			if followed != c.followed || (err != nil) != c.wantsErr || err != nil && strings.Contains(err.Error(), "SWMKEY") {
				t.Fatalf("followed: %t, error: %v", followed, err)
			}
			if got, err := keyring.Read(path); err != nil || !got.Equal(c.want) {
				t.Errorf("the file has another key, or the error %v", err)
			}
			kept := keyring.Kept(path)
			if replaced := c.followed && !c.inFile.IsZero(); replaced != (len(kept) == 1 && kept[0].Equal(old)) {
				t.Errorf("%d keys are kept", len(kept))
			}
		})
	}
}
