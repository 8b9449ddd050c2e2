package engine_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// If dockerd loses the leader during an inspect by name, it reports that the config does not exist.
// The test uses a fake, because this timing cannot be forced.
func TestLeaseOfASwarmThatLosesItsLeader(t *testing.T) {
	list := ""
	c := serveEngine(t, "1.41", func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/configs/"+lease.Name):
			answer(http.StatusNotFound, "config "+lease.Name+" not found")(w, r)
		case list == "":
			answer(http.StatusServiceUnavailable, "rpc error: code = Unknown desc = The swarm does not have a leader.")(w, r)
		default:
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write([]byte(list))
		}
	})
	if _, err := c.ReadLabels(t.Context(), lease.Name); !errors.Is(err, engine.ErrNoLeader) || errors.Is(err, lease.ErrNotExist) {
		t.Errorf("without a leader: %v", err)
	}
	list = `[{"ID":"c2","Spec":{"Name":"` + lease.Name + `-of-another"}},
		{"ID":"c1","Version":{"Index":7},"Spec":{"Name":"` + lease.Name + `","Labels":{"x":"1"}}}]`
	if o, err := c.ReadLabels(t.Context(), lease.Name); err != nil || o.ID != "c1" || o.Version != 7 || o.Labels["x"] != "1" || o.Name != lease.Name {
		t.Errorf("%+v, %v", o, err)
	}
	list = `[]`
	if _, err := c.ReadLabels(t.Context(), lease.Name); !errors.Is(err, lease.ErrNotExist) {
		t.Errorf("none: %v", err)
	}
}

// A restarted leader briefly lists no nodes. The test uses a fake, because this timing cannot be
// forced.
func TestEmptySwarmHasNoLeader(t *testing.T) {
	c := serveEngine(t, "1.41", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("[]")) })
	if _, err := c.Quorum(t.Context()); !errors.Is(err, engine.ErrNoLeader) {
		t.Errorf("got %v", err)
	}
}
