package engine_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// TestLeaseOfASwarmThatLosesItsLeader: an engine that loses it in the midst of an
// inspection by name says that there is no such config. It is made up here, for the
// moment cannot be had.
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

// A restarted leader lists no nodes for a moment that cannot be had at will: this is a fake.
func TestEmptySwarmHasNoLeader(t *testing.T) {
	c := serveEngine(t, "1.41", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("[]")) })
	if _, err := c.Quorum(t.Context()); !errors.Is(err, engine.ErrNoLeader) {
		t.Errorf("got %v", err)
	}
}
