package recover

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
)

// TestServingPlans runs the files in testdata/serving. A file is comments and
// cases:
//
//	plan [replace=NAME] [remove=NAME] [promote=NAME] [advertise=ADDR] [at=NAME=ADDR] [rebalance] [prove-failover]
//	here NAME [dir=ERROR] [damage=WHAT] [engine=STATE] [leads] [free=MIB] [unknown] [host=ADDR] [early]
//	through NAME
//	manager NAME down|STATE [cluster=ID] [node=ID] [named=HOST] [daemon=ADDR] [says=WORDS]
//	node NAME[/ID] manager|worker reachable|unreachable|ghost|- ready|down|unknown [leader] [free] [host=IP] [label=NAME]
//	stray NAME
//	agent NAME IP [up|down|disk-fails]
//	----
//	the error, or the plan
//
// Node IDs are id- and the ID, which is the host name unless given. In a value,
// _ stands for a space.
func TestServingPlans(t *testing.T) {
	scenario.Run(t, "testdata/serving/*.txt", func(t *testing.T, input string) string {
		e, o := parseServing(t, input)
		p, err := NewPlan(e, o)
		if err != nil {
			return formatServingRefusal(err)
		}
		lines := []string{string(p.Situation)}
		for _, b := range p.Broken {
			lines = append(lines, "broken "+b.Hostname+": "+b.Why)
		}
		for i, s := range p.Steps {
			lines = append(lines, fmt.Sprintf("%d. %-11s %s", i+1, s.Kind, s.Text))
		}
		for _, w := range p.Warnings {
			lines = append(lines, "! "+w)
		}
		return strings.Join(lines, "\n")
	})
}

// The token covers the address at which a manager joins.
func TestServingTokenHasTheAddress(t *testing.T) {
	seen := map[string]bool{}
	for _, at := range []string{"", " at=m3=10.1.0.3", " at=m3=10.1.0.4"} {
		e, o := parseServing(t, "plan"+at+`
here m1 leads
manager m3 inactive
node m1 manager reachable ready leader
node m2 manager reachable ready
node m3 manager unreachable down`)
		p, err := NewPlan(e, o)
		require.NoError(t, err)
		seen[p.Token] = true
	}
	if len(seen) != 3 {
		t.Errorf("tokens %v", seen)
	}
}

func formatServingRefusal(err error) string {
	text := formatRefusal(err)
	for name, sentinel := range map[string]error{
		"ErrCostsQuorum": ErrCostsQuorum, "ErrMayReturn": ErrMayReturn, "ErrAlive": ErrAlive,
		"ErrManagerUnreachable": ErrManagerUnreachable, "ErrClonedManager": ErrClonedManager, "ErrClock": ErrClock, "ErrDiskFull": ErrDiskFull, "ErrUnknownWorker": ErrUnknownWorker,
	} {
		if errors.Is(err, sentinel) {
			text += " [" + name + "]"
		}
	}
	return text
}

func parseServing(t *testing.T, input string) (*Evidence, PlanOptions) {
	t.Helper()
	e := &Evidence{Dir: "/var/lib/docker/swarm", Serving: &Serving{ClusterID: "ours", Free: 1 << 30}}
	o := PlanOptions{}
	for _, line := range strings.Split(input, "\n") {
		f := strings.Fields(line)
		switch f[0] {
		case "plan":
			for _, opt := range f[1:] {
				name, value, _ := strings.Cut(opt, "=")
				switch name {
				case "replace":
					o.Replace = append(o.Replace, value)
				case "fenced":
					o.Fenced = append(o.Fenced, value)
				case "remove":
					o.Remove = append(o.Remove, value)
				case "promote":
					o.Promote = append(o.Promote, value)
				case "rebalance":
					o.Rebalance = true
				case "prove-failover":
					o.ProveFailover = true
				case "advertise":
					o.Advertise = value
				case "at":
					host, addr, _ := strings.Cut(value, "=")
					o.Addresses = map[string]string{host: addr}
				}
			}
		case "here":
			parseHere(e, f[1:])
		case "through":
			e.Serving.Through = f[1]
		case "manager":
			e.Managers = append(e.Managers, parseServingManager(f[1:]))
		case "node":
			e.Serving.Nodes = append(e.Serving.Nodes, parseNode(f[1:]))
		case "agent":
			e.seen = map[string]reach.Sighting{"id-" + f[1]: sightingOf(f[2:])}
		case "stray":
			e.Serving.Strays = append(e.Serving.Strays, f[1])
		default:
			t.Fatalf("bad line %q", line)
		}
	}
	return e, o
}

func sightingOf(f []string) reach.Sighting {
	s := reach.Sighting{IP: f[0]}
	switch state := strings.Join(f[1:], ""); state {
	case "disk-fails":
		s.DiskFails = true
	default:
		s.Dockerd = reach.Dockerd(state)
	}
	return s
}

func parseHere(e *Evidence, f []string) {
	e.Hostname, e.Serving.Self, e.Serving.Through = f[0], "id-"+f[0], f[0]
	for _, opt := range f[1:] {
		name, value, _ := strings.Cut(opt, "=")
		value = strings.ReplaceAll(value, "_", " ")
		switch name {
		case "dir":
			e.DirError = value
		case "damage":
			e.Damage = &Damage{File: "raft/1.wal", Offset: 9, What: value}
		case "engine":
			e.Engine = Status{State: value, Error: "as it says"}
		case "leads":
			e.Leads = true
		case "free":
			_, _ = fmt.Sscan(value, &e.Serving.Free)
			e.Serving.Free <<= 20
		case "unknown":
			e.Serving.Self = ""
		case "early":
			e.Certificate.State = NotYetValid
		case "host":
			e.Addrs = parseHost(opt)
			e.Engine.Addr = value
		}
	}
}

func parseServingManager(f []string) Manager {
	m := Manager{Name: f[0], Host: "ssh://" + f[0], Status: Status{Hostname: f[0], State: f[1]}}
	if f[1] == "down" {
		m.Status, m.Error = Status{}, "connection refused"
	}
	for _, opt := range f[2:] {
		switch name, value, _ := strings.Cut(opt, "="); name {
		case "cluster":
			m.Status.ClusterID = value
		case "node":
			m.Status.NodeID = value
		case "named":
			m.Status.Hostname = value
		case "daemon":
			m.Status.Addr = value
		case "leads":
			m.Leads = true
		case "says":
			m.Status.Error = strings.ReplaceAll(value, "_", " ")
		}
	}
	return m
}

func parseNode(f []string) Node {
	name, id, ok := strings.Cut(f[0], "/")
	if !ok {
		id = name
	}
	n := Node{
		ID: "id-" + id, Hostname: name, Host: "10.0.0." + strings.TrimLeft(name, "mw"), Manager: f[1] == "manager",
		Voter: f[2] == "reachable" || f[2] == "unreachable", Reachable: f[2] == "reachable",
		Ready: f[3] == "ready", Down: f[3] == "down",
	}
	if n.Voter {
		n.Addr = n.Host + ":2377"
	}
	for _, opt := range f[4:] {
		n.Leader = n.Leader || opt == "leader"
		n.Free = n.Free || opt == "free"
		if host, ok := strings.CutPrefix(opt, "host="); ok {
			n.Host = host
		}
		if label, ok := strings.CutPrefix(opt, "label="); ok {
			n.Labels = map[string]string{label: "x"}
		}
	}
	return n
}
