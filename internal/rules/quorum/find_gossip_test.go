package quorum

import (
	"strings"
	"testing"
	"time"
)

func TestOutsideGossip(t *testing.T) {
	nodes := []GossipNode{
		{ID: "m1", Addr: "10.0.0.1", Expected: true}, {ID: "w1", Addr: "10.0.0.2", Expected: true}, {ID: "w2", Addr: "10.0.0.3", Expected: true},
		{ID: "down", Addr: "10.0.0.4", Down: true}, {ID: "connecting", Addr: "10.0.0.5"},
	}
	for peers, want := range map[string]string{
		"10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.5": "",
		"10.0.0.1 10.0.0.2 10.0.0.4":          "w2 connecting",
		"10.0.0.1 10.0.0.2 192.168.0.3":       "connecting", // w2 has two interfaces
		"10.0.0.1 192.168.0.3":                "w1 w2 connecting",
	} {
		var got []string
		for _, n := range OutsideGossip(nodes, strings.Fields(peers)) {
			got = append(got, n.ID)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("peers %s: got %v, want %q", peers, got, want)
		}
	}
}

func TestOnlyLastingSplitIsFinding(t *testing.T) {
	now := time.Now()
	old := now.Add(-time.Hour)
	for name, c := range map[string]struct {
		node      GossipNode
		restarted time.Time
		want      string
	}{
		"a worker that listens":        {GossipNode{Hostname: "w1", Listens: true, Changed: old, Since: now}, old, "recover worker --managers 10.0.0.1:2377` on w1"},
		"a worker that has just died":  {GossipNode{Hostname: "w1", Changed: old, Since: now}, old, ""},
		"a worker behind a firewall":   {GossipNode{Hostname: "w1", Changed: old, Since: old}, old, "w1 is ready but outside"},
		"a worker that has just begun": {GossipNode{Hostname: "w1", Listens: true, Changed: now, Since: now}, old, ""},
		"the observer has just begun":  {GossipNode{Hostname: "w1", Listens: true, Changed: old, Since: now}, now, ""},
		"a reachable manager":          {GossipNode{ID: "2", Hostname: "m2", Manager: true, Changed: old, Since: now}, old, "restart and unlock dockerd on m2"},
		"the observer":                 {GossipNode{ID: "1", Hostname: "m1", Manager: true, Since: now}, old, "m1 has no overlay networks"},
		"the observer after its start": {GossipNode{ID: "1", Hostname: "m1", Manager: true, Since: now}, now, ""},
	} {
		var f Findings
		voters := []Voter{{ID: "1", Hostname: "m1", Addr: "10.0.0.1:2377", Reach: Reachable, Changed: c.restarted}, {ID: "2", Hostname: "m2", Reach: Reachable}}
		View{At: now, Self: "1", Voters: voters, Outside: []GossipNode{c.node}}.findGossip(&f)
		if (len(f) == 0) != (c.want == "") || len(f) > 0 && !strings.Contains(f[0].Text, c.want) {
			t.Errorf("%s: got %+v, want %q", name, f, c.want)
		}
	}
}
