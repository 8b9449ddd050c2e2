package recover

import (
	"errors"
	"slices"
	"testing"
)

func TestSuggestedNames(t *testing.T) {
	e := &Evidence{Hostname: "ubuntu", Peers: []Peer{
		{NodeID: "id-1", Hostname: "ubuntu"}, {NodeID: "id-2", Hostname: "m2"}, {NodeID: "id-3", Hostname: "m3;reboot"},
		{NodeID: "id-4", Hostname: "debian"}, {NodeID: "id-5", Hostname: "debian", Alive: true},
	}}
	p := &Plan{}
	if err := p.planFences(e, PlanOptions{}); err != nil || !slices.Equal(p.Unfenced(), []string{"id-1", "m2", "id-3", "id-4"}) {
		t.Errorf("%v, %v", p.Unfenced(), err)
	}
	e.Managers = []Manager{{Name: "ubuntu", NodeID: "id-1"}}
	if err := e.refuseAmbiguousNames(PlanOptions{}); !errors.Is(err, ErrAmbiguousName) {
		t.Errorf("a name that the survivor has too: %v", err)
	}
}

func TestNamesakeIsNoFailedJoin(t *testing.T) {
	self := Node{ID: "new", Hostname: "ubuntu", Addr: "10.0.0.1:2377"}
	for addr, want := range map[string]bool{self.Addr: true, "10.0.0.2:2377": false} {
		n := Node{ID: "other", Hostname: "ubuntu", Addr: addr, Manager: true, Voter: true, Down: true}
		if n.isFailedJoin(self) != want {
			t.Errorf("at %s: want %v", addr, want)
		}
	}
}
