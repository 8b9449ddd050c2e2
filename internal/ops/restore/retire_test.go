package restore

import (
	"errors"
	"net"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
)

// Retire and Unretire write no journal if dockerd would not start again. The fake dockerd only has to
// run.
func TestRetirementChecksTheStop(t *testing.T) {
	dir := require.TempDir(t)
	l, err := net.Listen("unix", filepath.Join(dir, "sock"))
	require.NoError(t, err)
	server := &http.Server{Handler: http.NotFoundHandler()}
	go server.Serve(l)
	defer server.Close()
	cfg := config.Config{StateDir: dir}
	cfg.Engine.Stop, cfg.Engine.Start = []string{"true"}, []string{"/no/such/program"}
	h := host.New(cfg, host.Options{DockerHost: "unix://" + l.Addr().String()})
	defer h.Close()
	r := retirer{host: h, Retirement: &dockerd.Retirement{Dir: filepath.Join(dir, "swarm"), Kept: t.TempDir()}}
	r.outage, err = h.Outage()
	require.NoError(t, err)
	for name, err := range map[string]error{"begin": r.begin(t.Context()), "undo": r.undo(t.Context())} {
		if !errors.Is(err, dockerd.ErrNoRestart) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if journal, err := dockerd.ReadRetirement(dir); journal != nil || err != nil || !exists(r.Kept) {
		t.Errorf("journal %+v, %v", journal, err)
	}
}
