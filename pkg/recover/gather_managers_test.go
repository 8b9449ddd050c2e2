package recover

import (
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// The configured label comes first. A node without it gets its zone from a default label.
func TestZone(t *testing.T) {
	node := func(id string, labels map[string]string) *api.Node {
		return &api.Node{ID: id, Spec: api.NodeSpec{Annotations: api.Annotations{Labels: labels}}}
	}
	state := raftlog.NewState()
	for _, n := range []*api.Node{
		node("both", map[string]string{"rack": "r1", "zone": "z1"}),
		node("usual", map[string]string{"zone": "z2", "az": "a2"}),
		node("none", map[string]string{"colour": "red"}),
	} {
		o, err := raftlog.NewObject(n)
		require.NoError(t, err)
		require.NoError(t, state.Put(o))
	}
	for label, want := range map[string]map[string]string{
		"rack": {"both": "r1", "usual": "z2", "none": "", "unknown": ""},
		"":     {"both": "z1", "usual": "z2", "none": ""},
	} {
		e := &Evidence{state: state, zoneLabel: label}
		for id, zone := range want {
			if got := e.zone(id); got != zone {
				t.Errorf("by %q %s is in %q, want %q", label, id, got, zone)
			}
		}
	}
}
