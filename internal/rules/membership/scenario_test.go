package membership_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// TestScenarios runs testdata/*.txt. Each case is seen at noon by m1, which leads. A line is
//
//	NAMES WORD...              nodes; mN is a healthy manager, wN an eligible spare, in zones a, b, c in turn
//	swarm WORD...              the swarm and the policy
//	OUTCOME KIND NAME AGO      a step in the journal, taken on the nodes as they are so far
//	service NAME WORD...       a service; the answer then also has the labels after the step
//
// setNode, setSwarm and addService have the words. The kind unlabel is a confirm that removes a spare label.
func TestScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", func(t *testing.T, input string) string {
		w := newWorld()
		for line := range strings.Lines(input) {
			w.apply(t, strings.Fields(line))
		}
		s := membership.Describe(w.View, w.Policy, noon)
		answer := strings.ReplaceAll(s.Next, "2026-01-01 ", "") + "\n"
		if step := s.Decision.Step; step != nil && len(w.services.Services) > 0 {
			if n, listed := w.Node(step.NodeID); listed && len(step.AddLabels)+len(step.DropLabels) > 0 {
				answer += fmt.Sprintln("labels:", step.Relabel(n.Labels))
			}
		}
		if w.reads > 1 || w.reads > 0 && s.Decision.Idle() && len(w.Journal.Replaced) == 0 {
			t.Errorf("%s\nreads the services %d times", input, w.reads)
		}
		for _, f := range s.Findings {
			if f.Text == "the autopilot needs help: "+s.Decision.Wait && len(w.services.Services) > 0 {
				f.Text = "the autopilot needs help: (the same)"
			}
			if f.Status == quorum.StatusOK && len(w.services.Services) > 0 {
				continue
			}
			answer += fmt.Sprintf("%s: %s\n", f.Status, f.Text)
		}
		return answer
	})
}

type world struct {
	membership.View
	membership.Policy
	services    workload.Swarm // without nodes
	servicesErr error
	reads       int
}

func newWorld() *world {
	w := &world{
		View:   membership.View{Self: "m1", Steady: time.Hour, Autolock: true, Returned: map[string]membership.Returned{}},
		Policy: membership.Policy{Act: true, Managers: 3, ReplaceAfter: 15 * time.Minute, Cooldown: time.Hour, Spares: "role=spare", ZoneLabel: "zone"},
	}
	w.Workloads = w.model
	return w
}

func (w *world) model() (*workload.Model, error) {
	w.reads++
	swarm := w.services
	for _, n := range w.Nodes {
		if n.ID != "" {
			swarm.Nodes = append(swarm.Nodes, workload.Node{
				ID: n.ID, Hostname: n.Hostname, Manager: n.Manager, Ready: n.Ready, Availability: n.Availability, Labels: n.Labels,
				Platform: workload.Platform{OS: "linux"},
			})
		}
	}
	return workload.New(swarm), w.servicesErr
}

func (w *world) addService(t *testing.T, name string, words []string) {
	s := workload.Service{ID: name, Name: name, Platforms: []workload.Platform{{OS: "linux"}}}
	addTask := func(node, state, desired string) {
		w.services.Tasks = append(w.services.Tasks, workload.Task{ServiceID: name, NodeID: node, State: state, Desired: desired})
	}
	for _, word := range words {
		key, value, _ := strings.Cut(word, "=")
		choose(t, key, map[string]func(){
			"where":  func() { s.Constraints = append(s.Constraints, "node."+value) },
			"held":   func() { workload.Guard{Hold: workload.Hold{NodeLabel: workload.DataLabelPrefix + name}}.Apply(&s) },
			"global": func() { s.Global = true },
			"volume": func() { s.Mounts = []workload.Mount{{Type: workload.Volume, Source: "data"}} },
			"on":     func() { addTask(value, "running", "running") },
			"was-on": func() { addTask(value, "running", "shutdown"); addTask("", "pending", "running") },
		})
	}
	w.services.Services = append(w.services.Services, s)
}

// node returns the node of that name, and adds it if it is new.
func (w *world) node(name string) *membership.Node {
	for i := range w.Nodes {
		if w.Nodes[i].ID == name {
			return &w.Nodes[i]
		}
	}
	manager := name[0] == 'm'
	labels := map[string]string{"zone": string(rune('a' + (name[1]-'1')%3))}
	if !manager {
		labels["role"] = "spare"
	}
	w.Nodes = append(w.Nodes, membership.Node{
		Host: membership.Host{ID: name, Hostname: name, IP: name, Availability: "active", Labels: labels},
		Addr: name + ":2377", Manager: manager, Voter: manager, Reachable: manager, Leader: name == "m1", Ready: true, HasKey: true, Healthy: time.Hour,
		Agent: &membership.Report{
			Reaches: []string{"a peer"}, Worker: !manager, Acts: w.Act, Managers: w.Managers, Engine: "26.1.5", Index: 100, DiskFree: 1 << 30,
			Port: membership.PortCheck{Number: "2377", By: "m1"},
		},
	})
	return w.node(name)
}

func (w *world) apply(t *testing.T, words []string) {
	switch words[0] {
	case "swarm":
		for _, word := range words[1:] {
			w.setSwarm(t, word)
		}
	case "service":
		for name := range strings.SplitSeq(words[1], ",") {
			w.addService(t, name, words[2:])
		}
	case "done", "failed", "interrupted":
		at := noon.Add(-duration(t, words[3]))
		id, other, _ := strings.Cut(words[2], ",")
		s := membership.Step{Kind: membership.Kind(words[1]), NodeID: id, Other: other}
		if words[1] == "unlabel" {
			s.Kind, s.Unlabel = membership.Confirm, true
		}
		w.Journal.Begin(s, w.View, w.Policy, at)
		w.Journal.End(membership.Outcome(words[0]), "it refuses", "m1", at)
	default:
		for name := range strings.SplitSeq(words[0], ",") {
			n := w.node(name)
			for _, word := range words[1:] {
				w.setNode(t, n, word)
			}
		}
	}
}

func (w *world) setSwarm(t *testing.T, word string) {
	key, value, _ := strings.Cut(word, "=")
	choose(t, key, map[string]func(){
		"advise":    func() { w.Act = false },
		"managers":  func() { w.Managers, _ = strconv.Atoi(value) },
		"cooldown":  func() { w.Cooldown = duration(t, value) },
		"steady":    func() { w.Steady = duration(t, value) },
		"promoting": func() { w.Promoting = duration(t, value) },
		"paused": func() {
			w.Journal.Pause = &membership.Pause{Until: noon.Add(duration(t, value)), By: "m2", Reason: "upgrade"}
		},
		"pending":     func() { w.Pending = duration(t, value) },
		"blocked":     func() { w.Blocked = duration(t, value) },
		"resumed":     w.Journal.Resume,
		"leased":      func() { w.Lease = "held by m2 for a rolling backup" },
		"split":       func() { w.OutsideGossip = []string{value} },
		"patched":     func() { w.PatchedEngine = true },
		"snapshot":    func() { w.SnapshotBytes, _ = strconv.ParseInt(value, 10, 64) },
		"rotating":    func() { w.RotatingCA = true },
		"open":        func() { w.Autolock = false },
		"silent":      func() { w.Err = errors.New("no leader") },
		"no-services": func() { w.servicesErr = errors.New("list services: timeout") },
	})
}

func (w *world) setNode(t *testing.T, n *membership.Node, word string) {
	key, value, _ := strings.Cut(word, "=")
	choose(t, key, map[string]func(){
		"lost":         func() { lose(n, duration(t, value)) },
		"healthy":      func() { n.Healthy = duration(t, value) },
		"returned":     func() { n.Healthy, n.LastAbsent = duration(t, value), duration(t, value) },
		"version":      func() { n.Engine = value },
		"empty-log":    func() { n.Agent.Index = 0 },
		"displaced":    func() { n.Displaced = true },
		"joining":      func() { n.Manager, n.Ready, n.Joining = true, false, duration(t, value) },
		"no-agent-for": func() { n.Agent, n.Healthy, n.NoAgent = nil, 0, duration(t, value) },
		"leader":       func() { n.Leader = true },
		"down":         func() { n.Ready, n.Down = false, true },
		"unknown":      func() { n.Ready, n.Down = false, false },
		"ready":        func() { n.Ready, n.Down = true, false },
		"reachable":    func() { n.Reachable = true },
		"answers":      func() { n.UnreachableFor = 0 },
		"follower":     func() { n.Leader = false },
		"worker":       func() { n.Manager, n.Voter, n.Reachable = false, false, false },
		"promoted":     func() { n.Manager = true },
		"voter":        func() { n.Manager, n.Voter, n.Reachable = true, true, true },
		"removed":      func() { *n = membership.Node{} },
		"vote-at":      func() { n.Addr = value + ":2377" },
		"name":         func() { n.Hostname = value },
		"ip":           func() { n.IP = value },
		"zone":         func() { n.Labels[key] = value },
		"role":         func() { n.Labels[key] = value },
		"no-labels":    func() { clear(n.Labels) },
		"label":        func() { key, value, _ = strings.Cut(value, "="); n.Labels[key] = value },
		"drained":      func() { n.Availability, n.Drained = "drain", duration(t, value) },
		"back": func() {
			w.Returned[n.ID] = membership.Returned{Agent: &membership.Report{Acts: true, Engine: "26.1.5"}}
		},
		"back-alone":  func() { w.Returned[n.ID] = membership.Returned{} },
		"no-agent":    func() { n.Agent, n.AgentError = nil, "refused" },
		"no-key":      func() { n.HasKey = false },
		"no-log":      func() { n.Agent.Index = 0 },
		"advises":     func() { n.Agent.Acts = false },
		"wants":       func() { n.Agent.Managers, _ = strconv.Atoi(value) },
		"busy":        func() { n.Agent.Busy = true },
		"engine":      func() { n.Agent.Engine = value },
		"disk-full":   func() { n.Agent.DiskFree = 9e6 },
		"port-closed": func() { n.Agent.Port.Error = "no connection was received" },
		"checked-by":  func() { n.Agent.Port.By = value },
		"reaches":     func() { n.Agent.Reaches = []string{value} },
		"knows":       func() { n.Agent.Knows = []string{value} },
		"joined":      func() { n.Agent.JoinAddr = value + ":2377" },
	})
}

func lose(n *membership.Node, away time.Duration) {
	n.UnreachableFor, n.Healthy, n.Reachable, n.Ready, n.Down, n.Agent = away, 0, false, false, true, nil
}

func choose(t *testing.T, word string, meanings map[string]func()) {
	if meanings[word] == nil {
		t.Fatalf("unknown word %q", word)
	}
	meanings[word]()
}

func duration(t *testing.T, text string) time.Duration {
	d, err := time.ParseDuration(text)
	require.NoError(t, err)
	return d
}
