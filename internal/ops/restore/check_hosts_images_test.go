package restore

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// The host is a fake, so that its free space is exact.
func TestSpaceForImages(t *testing.T) {
	dockerd := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/images/missing") {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, `{"DockerRootDir":"/disk"}`)
	}))
	defer dockerd.Close()
	client, err := engine.Connect(dockerd.Listener.Addr().String(), engine.Options{FromContext: true})
	require.NoError(t, err)
	defer client.Close()
	var restores []volumerestore.Forecast
	for name, size := range map[string]int64{"missing-a": 46, "missing-b": 10, "present": 1000} {
		b := &volumes.Backup{Method: workload.Save, Image: &volumes.Image{Name: name}, Contents: volumes.Contents{Bytes: size}}
		restores = append(restores, volumerestore.Forecast{Backup: b}, volumerestore.Forecast{Backup: b}) // two services use it
	}
	for free, want := range map[int64]struct{ obstacles, warnings int }{70: {1, 0}, 100: {0, 1}, 112: {0, 0}} {
		c := &hostCheck{client: client, restores: restores}
		c.dockerd.Status.State = recovery.StateInactive
		c.inspect = func(images ...node.Mount) (r node.Result, err error) {
			if filepath.Dir(images[0].Source) == "/disk" && images[0].Size > free {
				r.Obstacles = []node.Failure{{Error: "full", Code: "no-space"}}
			}
			return r, nil
		}
		r, err := c.inspectWithImages(t.Context())
		if err != nil || len(r.Obstacles) != want.obstacles || len(c.warnings) != want.warnings {
			t.Errorf("%d bytes free: obstacles %v, warnings %q, %v", free, r.Obstacles, c.warnings, err)
		}
	}
}
