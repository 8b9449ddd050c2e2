package recover

import (
	"context"
	"fmt"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

type suspectingOverlay struct {
	Overlay
	got string
}

func (s *suspectingOverlay) Suspect(_ context.Context, host string, addrs []string, keys [][]byte) error {
	s.got += fmt.Sprintf("%s %s %s", host, addrs, keys)
	return context.DeadlineExceeded
}

func TestStartMakesWorkersSuspectTheOldManagers(t *testing.T) {
	r, _ := overlayCase(t, nil)
	overlay := &suspectingOverlay{}
	r.o.Overlay = overlay
	r.plan().Address = "192.0.2.1:2377"
	r.plan().Evidence.Peers = []Peer{{Addr: "192.0.2.2:2377"}}
	r.plan().Evidence.Workers = []Worker{{NodeID: "w1"}, {NodeID: "never connected"}}
	r.initial = &initialSwarm{
		cluster: &api.Cluster{NetworkBootstrapKeys: []*api.EncryptionKey{{Subsystem: "networking:gossip", Key: []byte("key")}}},
		nodes:   map[string]*api.Node{"w1": {Status: api.NodeStatus{Addr: "192.0.2.9"}}, "never connected": {}},
	}
	require.NoError(t, handlers[StepStart](r, t.Context(), Step{}))
	if want := "192.0.2.9 [192.0.2.1 192.0.2.2] [key]"; overlay.got != want {
		t.Errorf("got %q, want %q", overlay.got, want)
	}
}
