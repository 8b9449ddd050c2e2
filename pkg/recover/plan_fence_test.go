package recover

import (
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// TestFenceNeedsTheOldHost names different hosts for the unreachable manager m2.
func TestFenceNeedsTheOldHost(t *testing.T) {
	for name, c := range map[string]struct {
		named   Manager
		by      FencedBy
		onTrust bool
	}{
		"new host":                  {Manager{Status: Status{State: StateInactive, Hostname: "new"}}, FencedConfirmed, true},
		"new host, stopped":         {Manager{Error: "stopped", Stopped: true}, FencedConfirmed, true},
		"node of another swarm":     {Manager{Status: Status{State: StateActive, Hostname: "new", NodeID: "other"}}, FencedConfirmed, true},
		"empty, with its name":      {Manager{Status: Status{State: StateInactive, Hostname: "m2"}}, FencedLeft, true},
		"empty, at its address":     {Manager{Host: "ssh://root@10.0.0.2", Status: Status{State: StateInactive}}, FencedLeft, true},
		"locked, with its name":     {Manager{Status: Status{State: StateLocked, Hostname: "m2"}}, FencedReached, true},
		"locked, with its log":      {Manager{Status: Status{State: StateLocked}, logOf: "id-m2"}, FencedReached, false},
		"running, with its node ID": {Manager{Status: Status{State: StateActive, NodeID: "id-m2"}}, FencedReached, false},
		"stopped, with its log":     {Manager{Error: "stopped", Stopped: true, logOf: "id-m2"}, FencedStopped, false},
		"unreachable":               {Manager{Error: "no route"}, "", false},
	} {
		c.named.Name, c.named.NodeID = "m2", "id-m2"
		e := &Evidence{Peers: []Peer{{NodeID: "id-m2", Hostname: "m2", Addr: "10.0.0.2:2377"}}, Managers: []Manager{c.named}}
		p := &Plan{Evidence: *e}
		require.NoError(t, p.planFences(e, PlanOptions{}))
		f := p.Fences[0]
		warns := strings.Contains(f.Return, "Keep the old manager switched off")
		if f.By != c.by || slices.Contains(p.OnTrust(), "m2") != c.onTrust || warns != c.onTrust {
			t.Errorf("%s: got %+v", name, f)
		}
	}
}
