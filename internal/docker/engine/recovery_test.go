package engine_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// dockerd counts as stopped if nothing listens on its socket, whether or not the file exists. A
// dockerd that hangs may still be running.
func TestOwnDaemonIsStopped(t *testing.T) {
	dir := require.TempDir(t)
	left := filepath.Join(dir, "left")
	socket, err := net.ListenUnix("unix", &net.UnixAddr{Name: left})
	require.NoError(t, err)
	socket.SetUnlinkOnClose(false) // like a killed dockerd
	require.NoError(t, socket.Close())
	hung := filepath.Join(dir, "hung")
	l, err := net.Listen("unix", hung)
	require.NoError(t, err)
	defer l.Close()
	for _, c := range []struct {
		host    string
		timeout time.Duration
		stopped bool
	}{
		{"unix://" + left, tier.Timeout, true},
		{"unix://" + filepath.Join(dir, "none"), tier.Timeout, true},
		{"unix://" + hung, 200 * time.Millisecond, false},
		{"tcp://127.0.0.1:1", tier.Timeout, false},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
		_, err := engine.OwnDaemon{Daemon: engine.Daemon{Client: connect(t, c.host, engine.Options{})}}.Status(ctx)
		cancel()
		if err == nil || errors.Is(err, recovery.ErrStopped) != c.stopped {
			t.Errorf("%s: %v", c.host, err)
		}
	}
}

// A worker reports its own host name, and the swarm does not validate it.
func TestHostNameOfANodeIsOneLine(t *testing.T) {
	c := serveEngine(t, "1.41", func(w http.ResponseWriter, _ *http.Request) {
		node := swarm.Node{ID: "n"}
		node.Description.Hostname = "w1\nswarmdr recover run --confirm x\x1b[2J"
		if err := json.NewEncoder(w).Encode([]swarm.Node{node}); err != nil {
			t.Error(err)
		}
	})
	nodes, err := (engine.Daemon{Client: c}).Nodes(t.Context())
	if err != nil || len(nodes) != 1 || strings.ContainsAny(nodes[0].Hostname, "\n\x1b") {
		t.Errorf("%+v, %v", nodes, err)
	}
}

// The container "copy" has inherited the labels of a task from its image.
func TestJoinStopsLeftTasks(t *testing.T) {
	const labels = `"Labels": {"com.docker.swarm.task.name": "db.1"}`
	for state, want := range map[string]string{"inactive": "/containers/task/stop /swarm/join", "active": "/swarm/join"} {
		var changes []string
		c := serveEngine(t, "1.41", func(w http.ResponseWriter, r *http.Request) {
			switch path := strings.TrimPrefix(r.URL.Path, "/v1.41"); path {
			case "/info":
				fmt.Fprintf(w, `{"Swarm": {"LocalNodeState": %q}}`, state)
			case "/containers/json":
				fmt.Fprintf(w, `[{"Id": "task", "Names": ["/db.1"], %s}, {"Id": "copy", "Names": ["/copy"], %[1]s}]`, labels)
			default:
				changes = append(changes, path)
			}
		})
		err := (engine.Daemon{Client: c}).Join(t.Context(), recovery.Join{Remote: "10.0.0.2:2377"})
		if got := strings.Join(changes, " "); err != nil || got != want {
			t.Errorf("%s: got %q and %v, want %q", state, got, err, want)
		}
	}
}

// A joining node listens on its advertised port, because not every swarm uses port 2377.
func TestJoinListens(t *testing.T) {
	var asked struct{ ListenAddr, AdvertiseAddr, DataPathAddr, Availability string }
	c := serveEngine(t, "1.41", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			fmt.Fprint(w, "{}")
		} else if err := json.NewDecoder(r.Body).Decode(&asked); err != nil {
			t.Error(err)
		}
	})
	for advertise, want := range map[string]string{
		"10.0.0.1:2377": "0.0.0.0:2377", "10.0.0.1:2400": "0.0.0.0:2400", "[fd00::1]:2400": "[::]:2400", "10.0.0.1": "0.0.0.0:2377", "": "0.0.0.0:2377",
	} {
		if err := (engine.Daemon{Client: c}).Join(t.Context(), recovery.Join{Remote: "10.0.0.2:2400", Advertise: advertise, DataPath: "10.1.0.1"}); err != nil {
			t.Fatal(err)
		}
		if asked.ListenAddr != want || asked.AdvertiseAddr != advertise || asked.DataPathAddr != "10.1.0.1" {
			t.Errorf("%q: dockerd received %+v, want %s", advertise, asked, want)
		}
	}
	kept := recovery.Join{Remote: "10.0.0.2:2377", Advertise: "10.0.0.1:2377", Listen: "10.0.0.1:2377", Availability: "drain"}
	if err := (engine.Daemon{Client: c}).Join(t.Context(), kept); err != nil || asked.ListenAddr != kept.Listen || asked.Availability != "drain" {
		t.Errorf("asked for %+v, %v", asked, err)
	}
}
