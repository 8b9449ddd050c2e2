package rpc

import (
	"context"
	"errors"
	"net"
	"reflect"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

func TestPeerHangsOrRefuses(t *testing.T) {
	t.Parallel()
	s := newSwarm(t)
	c := s.client(s.identity(m2))
	if _, err := c.Local(t.Context(), Peer{NodeID: m3, Addr: "127.0.0.1:1"}); !errors.Is(err, ErrNoAgent) {
		t.Errorf("a closed port: %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := c.Local(ctx, Peer{NodeID: m3, Addr: unresponsiveListener(t)}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("an unresponsive port: %v", err)
	}
}

// unresponsiveListener accepts connections and sends nothing.
func unresponsiveListener(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l.Addr().String() // the kernel accepts connections
}

func TestPeersOf(t *testing.T) {
	known := []Member{{"b", "m2", "10.0.0.2:2377"}, {"a", "m1", "10.0.0.1:2377"}}
	byLog := []Member{{"c", "", "[fd00::3]:2377"}, {"d", "m4", ""}, {"e", "m5", "0.0.0.0:2377"}}
	for _, c := range []struct {
		name    string
		members []Member
		port    string
		want    []Peer
	}{
		{"by their names", known, "", []Peer{{"a", "m1", "10.0.0.1:2378"}, {"b", "m2", "10.0.0.2:2378"}}},
		{"no address", byLog, "", []Peer{{"c", "", "[fd00::3]:2378"}, {"d", "m4", ""}, {"e", "m5", ""}}},
		{"another port", known[1:], "99", []Peer{{"a", "m1", "10.0.0.1:99"}}},
		{"nobody", nil, "", nil},
	} {
		if got := PeersOf(c.members, c.port); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v", c.name, got)
		}
	}
}

func TestMembersOfOmitsStaleNodes(t *testing.T) {
	got := MembersOf([]engine.Node{{NodeID: "a", Hostname: "m1", Addr: "10.0.0.1:2377"}, {NodeID: "b", Stale: true}})
	if want := []Member{{"a", "m1", "10.0.0.1:2377"}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestRoster(t *testing.T) {
	r := &Roster{}
	if r.Has("a") || r.Peers() != nil {
		t.Error("the empty roster contains a node")
	}
	given := []Peer{{NodeID: "a"}}
	r.Set(given)
	given[0].NodeID = "b"
	if !r.Has("a") || r.Has("b") || r.Has("") {
		t.Errorf("it holds %+v", r.Peers())
	}
}
