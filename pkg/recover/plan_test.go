package recover

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestPlans runs the files in testdata. A file is comments and cases:
//
//	plan [method=M] [advertise=ADDR] [discard-tail] [fenced=NAME] [behind=NAME] [promote=NAME] [at=NAME=ADDR] [rebalance] [prove-failover]
//	survivor m3 [autolock] [leads] [moved] [removed] [torn] [damaged] [expired] [commit-lags] [rewind] [external-ca] [tail=N] [addr=HOST:PORT] [engine=STATE] [node=ID] [version=VERSION] [host=ADDR] [room=BYTES] [own-dir=DIR] [fixed=WHY] [taken=ADDR]
//	snapshot VERSION
//	peer NAME[=HOST] alive|silent|foreign|OTHER-NODE-ID [ZONE]
//	manager NAME down|stopped|leads|STATE [daemon=ADDR] [host=ADDR] [version=VERSION] [named=HOST] [url=URL]
//	agent NAME refused|leads|stopped|hangs|STATE [held-by=NODE] [host=ADDR]
//	log NAME TERM INDEX [CLUSTER]
//	worker NAME[=HOST] [ZONE]
//	----
//	the error, or the plan
//
// A node ID is the name with the prefix id-. The host name defaults to the name.
func TestPlans(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", formatCase)
}

func formatCase(t *testing.T, input string) string {
	e, o := parseCase(t, input)
	p, err := NewPlan(e, o)
	if err != nil {
		return formatRefusal(err)
	}
	lines := []string{fmt.Sprintf("%s at %s: %s", p.Method, p.Address, p.Why)}
	for i, s := range p.Steps {
		lines = append(lines, fmt.Sprintf("%d. %-7s %s", i+1, s.Kind, s.Text))
	}
	return strings.Join(append(lines, formatRest(p)...), "\n")
}

// formatRest returns the remaining parts of a plan.
func formatRest(p *Plan) []string {
	var lines []string
	for _, f := range p.Fences {
		by := string(f.By)
		if by == "" {
			by = "not fenced"
		}
		lines = append(lines, fmt.Sprintf("silent %s: %s", f.Name, by))
	}
	for _, text := range p.Warnings {
		lines = append(lines, "! "+text)
	}
	if p.Token == "" {
		lines = append(lines, "no token")
	}
	return lines
}

// formatRefusal adds the name of the error that a caller may check for.
func formatRefusal(err error) string {
	for name, sentinel := range map[string]error{
		"ErrQuorumAlive": ErrQuorumAlive, "ErrNoLeader": ErrNoLeader, "ErrRevivable": ErrRevivable, "ErrNothingToDo": ErrNothingToDo,
		"ErrNotVoter": ErrNotVoter, "ErrManagersRunning": ErrManagersRunning, "ErrOtherSwarm": ErrOtherSwarm, "ErrUnknownManager": ErrUnknownManager,
		"ErrNoSpaceForCopy": ErrNoSpaceForCopy, "ErrNotFenced": ErrNotFenced, "ErrBehind": ErrBehind, "ErrLogPositionUnknown": ErrLogPositionUnknown, "ErrUnknownWorker": ErrUnknownWorker,
		"ErrAmbiguousName": ErrAmbiguousName, "ErrOtherDir": ErrOtherDir,
		"ErrNoExchange": ErrNoExchange, "ErrAddressTaken": ErrAddressTaken,
	} {
		if errors.Is(err, sentinel) {
			return fmt.Sprintf("refused: %v [%s]", err, name)
		}
	}
	return fmt.Sprintf("refused: %v", err)
}

func parseCase(t *testing.T, input string) (*Evidence, PlanOptions) {
	t.Helper()
	e := &Evidence{Dir: "/var/lib/docker/swarm"}
	o := PlanOptions{}
	for _, line := range strings.Split(input, "\n") {
		f := strings.Fields(line)
		switch f[0] {
		case "plan":
			parseOptions(t, f[1:], &o)
		case "survivor":
			parseSurvivor(t, f[1:], e)
		case "peer":
			e.Peers = append(e.Peers, parsePeer(f, len(e.Peers)+1))
		case "manager":
			e.Managers = append(e.Managers, parseManager(f, e.Peers))
		case "log":
			e.Others = append(e.Others, parseLog(t, f))
		case "agent":
			parseAgent(t, f, e.Peers)
		case "snapshot":
			e.Snapshot = &Fetched{Name: "a-snapshot", Engine: f[1], Here: true, Manager: Peer{NodeID: e.Contents.NodeID}}
		case "worker":
			e.Workers = append(e.Workers, parseWorker(f))
		default:
			t.Fatalf("bad line %q", line)
		}
	}
	e.resolveReplaced()
	return e, o
}

func parseWorker(f []string) Worker {
	w := Worker{}
	w.NodeID, w.Hostname = parseName(f[1])
	if len(f) > 2 {
		w.Zone = f[2]
	}
	return w
}

func parseOptions(t *testing.T, words []string, o *PlanOptions) {
	t.Helper()
	for _, word := range words {
		name, value, _ := strings.Cut(word, "=")
		switch name {
		case "method":
			o.Method = Method(value)
		case "advertise":
			o.Advertise = value
		case "discard-tail":
			o.DiscardTail = true
		case "fenced":
			o.Fenced = append(o.Fenced, value)
		case "behind":
			o.Behind = append(o.Behind, value)
		case "promote":
			o.Promote = append(o.Promote, value)
		case "at":
			host, addr, _ := strings.Cut(value, "=")
			o.Addresses = map[string]string{host: addr}
		case "rebalance":
			o.Rebalance = true
		case "prove-failover":
			o.ProveFailover = true
		default:
			t.Fatalf("bad option %q", word)
		}
	}
}

func parseSurvivor(t *testing.T, words []string, e *Evidence) {
	t.Helper()
	e.Hostname = words[0]
	e.Contents = snapshot.Contents{ClusterID: "cluster", NodeID: "id-" + words[0], Address: "10.0.0.9:2377", Term: 4, Index: 100, Commit: 100}
	for _, word := range words[1:] {
		name, value, _ := strings.Cut(word, "=")
		switch name {
		case "autolock":
			e.Contents.Autolock = true
		case "leads":
			e.Leads = true
		case "removed":
			e.Removed = true
		case "external-ca":
			e.Certificate = Certificate{State: Valid, ExternalCA: true, AsksOutside: true}
		case "version":
			e.Engine.Engine = value
		case "rewind":
			e.Rewind = &Rewind{Index: 40, Last: 100, Changes: Changes{Lost: []ObjectRef{{raftlog.KindNode, "id-w9", "w9"}}}}
		case "moved":
			e.addressChanged = true
		case "torn":
			e.Torn = true
		case "damaged":
			e.Damage = &Damage{File: "raft/1.wal", Offset: 9, What: "checksum"}
		case "expired":
			e.Certificate.State = Expired
		case "commit-lags":
			e.CommitLags = true
		case "tail":
			e.Tail = make([]TailEntry, int(value[0]-'0'))
		case "addr":
			e.Contents.Address = value
		case "engine":
			e.Engine.State = value
		case "leaderless":
			e.Engine.State, e.Engine.Control = StateActive, true
		case "host":
			e.Addrs = parseHost(word)
		case "room":
			e.Room = &Room{Needed: 100 << 20}
			if _, err := fmt.Sscan(value, &e.Room.Free); err != nil {
				t.Fatal(err)
			}
		case "node":
			e.Engine.NodeID = value
		case "own-dir":
			e.OwnDir = value
		case "fixed":
			e.Fixed = strings.ReplaceAll(value, "_", " ")
		case "taken":
			e.Taken = &Taken{value, Answer{NodeID: "id-other", ClusterID: "cluster"}}
		default:
			t.Fatalf("bad word %q", word)
		}
	}
}

func parseName(text string) (id, hostname string) {
	name, hostname, given := strings.Cut(text, "=")
	if !given {
		hostname = name
	}
	return "id-" + name, hostname
}

func parsePeer(f []string, n int) Peer {
	p := Peer{Addr: fmt.Sprintf("10.0.0.%d:2377", n), Alive: f[2] != "silent"}
	p.NodeID, p.Hostname = parseName(f[1])
	switch f[2] {
	case "silent", "alive":
	case "foreign":
		p.Alive, p.Answer = false, &Answer{NodeID: "id-stranger", ClusterID: "other"}
	default:
		p.AnswersAs = f[2]
	}
	if len(f) > 3 {
		p.Zone = f[3]
	}
	return p
}

func parseManager(f []string, peers []Peer) Manager {
	m := Manager{Name: f[1], Host: "ssh://" + f[1], Status: Status{Hostname: f[1]}}
	for _, p := range peers {
		if p.hasName(m.Name) {
			m.NodeID, m.Addr, m.Zone = p.NodeID, p.Addr, p.Zone
		}
	}
	switch f[2] {
	case "down":
		m.Error = "no answer"
	case "stopped":
		m.Error, m.Stopped = "no answer", true
	case "leads":
		m.Status.State, m.Leads = StateActive, true
	default:
		m.Status.State = f[2]
	}
	for _, word := range f[3:] {
		if addr, ok := strings.CutPrefix(word, "daemon="); ok {
			m.Status.Addr = addr
		}
		if url, ok := strings.CutPrefix(word, "url="); ok {
			m.Host = url
		}
		if name, ok := strings.CutPrefix(word, "named="); ok {
			m.Status.Hostname = name
		}
		if version, ok := strings.CutPrefix(word, "version="); ok {
			m.Status.Engine = version
		}
		m.hasNoLog = m.hasNoLog || word == "no-log"
		m.Addrs = append(m.Addrs, parseHost(word)...)
	}
	return m
}

func parseHost(word string) []netip.Addr {
	addr, ok := strings.CutPrefix(word, "host=")
	if !ok {
		return nil
	}
	return []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr(addr)}
}

func parseAgent(t *testing.T, f []string, peers []Peer) {
	t.Helper()
	i := slices.IndexFunc(peers, func(p Peer) bool { return p.Hostname == f[1] })
	if i < 0 {
		t.Fatalf("no peer %q", f[1])
	}
	if f[2] == "refused" {
		peers[i].AgentError = "no agent answers"
		return
	}
	report := &Position{Hostname: f[1], NodeID: peers[i].NodeID}
	switch f[2] {
	case "leads":
		report.Engine.State, report.Leads = StateActive, true
	case "stopped":
		report.EngineError, report.Stopped = "no answer", true
	case "hangs":
		report.EngineError = "no answer"
	default:
		report.Engine.State = f[2]
	}
	for _, word := range f[3:] {
		if from, ok := strings.CutPrefix(word, "held-by="); ok {
			report.Hold = &Hold{Token: "a-token", From: from}
		}
		report.Addrs = append(report.Addrs, parseHost(word)...)
	}
	peers[i].Agent = report
}

func parseLog(t *testing.T, f []string) Position {
	t.Helper()
	p := Position{Hostname: f[1], NodeID: "id-" + f[1], ClusterID: "cluster"}
	if _, err := fmt.Sscan(f[2]+" "+f[3], &p.Term, &p.Index); err != nil {
		t.Fatal(err)
	}
	if len(f) > 4 {
		p.ClusterID = f[4]
	}
	return p
}

const tokenCase = `plan fenced=m1 fenced=m2
survivor m3 autolock tail=1 engine=pending
peer m1 silent
peer m2 silent
manager m1 down`

func tokenOf(t *testing.T, change func(*Evidence, *PlanOptions)) string {
	t.Helper()
	e, o := parseCase(t, tokenCase)
	change(e, &o)
	p, err := NewPlan(e, o)
	require.NoError(t, err)
	if names := p.Unfenced(); len(names) > 0 {
		t.Fatalf("not fenced: %v", names)
	}
	return p.Token
}

// The token covers the location, the data, the method and the managers. It ignores the wording, and
// state that changes while the operator reads the plan.
func TestToken(t *testing.T) {
	want := tokenOf(t, func(*Evidence, *PlanOptions) {})
	if len(want) != 10 || want != strings.ToLower(want) {
		t.Errorf("token %q", want)
	}
	for name, change := range map[string]func(*Evidence, *PlanOptions){
		"a log that is behind":       func(e *Evidence, _ *PlanOptions) { e.Others = []Position{{NodeID: "id-m1", Term: 4, Index: 99}} },
		"nothing":                    func(*Evidence, *PlanOptions) {},
		"the daemon's state":         func(e *Evidence, _ *PlanOptions) { e.Engine.State = StateActive },
		"the daemon does not answer": func(e *Evidence, _ *PlanOptions) { e.EngineError = "unreachable" },
		"a manager's state": func(e *Evidence, _ *PlanOptions) {
			e.Managers[0].Error = ""
			e.Managers[0].Status.State = StateInactive
		},
		"the default method, named": func(_ *Evidence, o *PlanOptions) { o.Method = ForceNewCluster },
		"the address, named":        func(_ *Evidence, o *PlanOptions) { o.Advertise = "10.0.0.9" },
		"the same word, by node id": func(_ *Evidence, o *PlanOptions) { o.Fenced = []string{"id-m2", "m1", "m2"} },
	} {
		if got := tokenOf(t, change); got != want {
			t.Errorf("%s changed the token", name)
		}
	}
	seen := map[string]string{want: "nothing"}
	for name, change := range map[string]func(*Evidence, *PlanOptions){
		"another directory": func(e *Evidence, _ *PlanOptions) { e.Dir = "/srv/docker/swarm" },
		"another cluster":   func(e *Evidence, _ *PlanOptions) { e.Contents.ClusterID = "other" },
		"another node":      func(e *Evidence, _ *PlanOptions) { e.Contents.NodeID = "other" },
		"one more entry":    func(e *Evidence, _ *PlanOptions) { e.Contents.Index++ },
		"another term":      func(e *Evidence, _ *PlanOptions) { e.Contents.Term++ },
		"another method":    func(_ *Evidence, o *PlanOptions) { o.Method = Rebuild },
		"another address":   func(_ *Evidence, o *PlanOptions) { o.Advertise = "10.0.0.8" },
		"another port":      func(_ *Evidence, o *PlanOptions) { o.Advertise = "10.0.0.9:2378" },
		"the tail dropped":  func(_ *Evidence, o *PlanOptions) { o.DiscardTail = true },
		"one voter more": func(e *Evidence, o *PlanOptions) {
			e.Peers, o.Fenced = append(e.Peers, Peer{NodeID: "id-m4"}), append(o.Fenced, "id-m4")
		},
		"one voter less": func(e *Evidence, o *PlanOptions) { e.Peers, o.Fenced = e.Peers[:1], o.Fenced[:1] },
		"one more promoted": func(e *Evidence, o *PlanOptions) {
			e.Workers, o.Promote = []Worker{{NodeID: "id-w", Hostname: "w"}}, []string{"w"}
		},
		"rebalanced": func(_ *Evidence, o *PlanOptions) { o.Rebalance = true },
		"a failover": func(_ *Evidence, o *PlanOptions) { o.ProveFailover = true },
		"a newer log": func(e *Evidence, o *PlanOptions) {
			e.Others, o.Behind = []Position{{NodeID: "id-m1", Term: 9}}, []string{"id-m1"}
		},
		"no manager named":   func(e *Evidence, _ *PlanOptions) { e.Managers = nil },
		"another host":       func(e *Evidence, _ *PlanOptions) { e.Managers[0].Host = "ssh://elsewhere" },
		"another one joined": func(e *Evidence, _ *PlanOptions) { e.Managers[0].Name, e.Managers[0].NodeID = "m2", "id-m2" },
		"another one of two hosts": func(e *Evidence, _ *PlanOptions) {
			e.Snapshot, e.host = &Fetched{Here: true, Manager: Peer{NodeID: e.Contents.NodeID}}, "b"
		},
		"the first of two hosts": func(e *Evidence, _ *PlanOptions) {
			e.Snapshot, e.host = &Fetched{Here: true, Manager: Peer{NodeID: e.Contents.NodeID}}, "a"
		},
		"one of five lives": func(e *Evidence, o *PlanOptions) {
			e.Peers = append(e.Peers, Peer{NodeID: "id-m4", Alive: true}, Peer{NodeID: "id-m5"})
			e.Others, o.Fenced = []Position{{NodeID: "id-m4"}}, append(o.Fenced, "id-m5")
		},
	} {
		got := tokenOf(t, change)
		if other, taken := seen[got]; taken {
			t.Errorf("%s and %s have the same token", name, other)
		}
		seen[got] = name
	}
}

// A plan that is read from the journal must have the same token.
func TestTokenDependsOnlyOnTheEvidence(t *testing.T) {
	e, o := parseCase(t, tokenCase)
	p, err := NewPlan(e, o)
	require.NoError(t, err)
	if token(p) != p.Token {
		t.Error("the token depends on the token or the steps")
	}
}
