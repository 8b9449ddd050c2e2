package autopilot

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	replaceAfter = 2 * time.Minute
	// replacementTime is enough to notice a loss, wait for replaceAfter and take the steps.
	replacementTime = replaceAfter + 30*time.Second
)

var errInjected = errors.New("injected fault")

// fakeSwarm is a swarm in memory, with a real Pilot on every host. It is a fake because a real swarm
// needs minutes for a replacement, and cannot be made to fail at a chosen call.
//
// Its fields may be set before start. Afterwards, change them through its methods, and read them after
// wait. fakeView is how a Pilot sees it.
type fakeSwarm struct {
	t        *testing.T
	mu       sync.Mutex
	hosts    []*fakeHost
	leader   *fakeHost
	configs  map[string]lease.Object
	index    uint64         // index of the raft log
	key      unlock.Key     // zero without autolock
	rotating bool           // a CA rotation is in progress
	cluster  engine.Cluster // its ID, version and labels
	// services has services and tasks, which no scheduler moves.
	services workload.Swarm
	hooks    map[string]func() error
	// changes lists the changes of nodes and hosts in order, such as "demote m3".
	changes []string

	// The remaining fields are for the simulation. cut has the directed links that are down.
	cut map[[2]*fakeHost]bool
	// downDelay is how long a node stays ready after its last heartbeat.
	electionTime, downDelay time.Duration
	electAt                 time.Time
	term                    int
	// around wraps each call, with the swarm locked. changed replaces the checks of record.
	around  func(by *fakeHost, call string, do func() error) error
	changed func(by *fakeHost, verb string, target *fakeHost)
}

// fakeHost is a host with its dockerd, its agent and its node object.
type fakeHost struct {
	name, id, ip string
	raftAddr     string
	spec         swarm.NodeSpec
	listed       bool // the swarm has its node object
	voter        bool
	down         bool

	config    config.Config
	pilot     *Pilot
	agentDown bool
	busy      bool
	key       unlock.Key
	joinAddr  string
	port      membership.PortCheck
	portAt    time.Time // time of the port check
	nonce     string    // expected on its open manager port
	// invitation is the last invitation that its agent received.
	invitation *membership.Invitation

	firewalled  bool // the leader cannot reach its manager port
	logStuck    bool // its log stays empty after a promotion
	restartTime time.Duration
	readyAt     time.Time
	heartbeat   time.Time
	advertised  string // a closed address that it advertises
	joinStuck   bool   // it accepts an invitation, but does not join
	// promoted runs after the host's promotion, with the swarm locked. By default the host becomes a
	// voter.
	promoted func()
}

// swarmTest runs test in virtual time. Hosts whose names begin with m are managers, and the others are
// spares. The first host is the leader. Every agent is in act mode, with a target of three managers.
func swarmTest(t *testing.T, names string, test func(*testing.T, *fakeSwarm)) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeSwarm(t)
		for name := range strings.FieldsSeq(names) {
			s.addHost(name)
		}
		s.leader = s.hosts[0]
		test(t, s)
	})
}

func newFakeSwarm(t *testing.T) *fakeSwarm {
	return &fakeSwarm{t: t, configs: map[string]lease.Object{}, hooks: map[string]func() error{}, cut: map[[2]*fakeHost]bool{}, index: 100}
}

func testConfig(t *testing.T) config.Config {
	c := config.Default()
	c.StateDir, c.Agent.Listen = t.TempDir(), ":2378"
	c.Autopilot.Mode, c.Autopilot.Managers, c.Autopilot.ReplaceAfter = "act", 3, config.Duration(replaceAfter)
	return c
}

func (s *fakeSwarm) addHost(name string) { s.addConfigured(name, testConfig(s.t)) }

func (s *fakeSwarm) addConfigured(name string, c config.Config) *fakeHost {
	h := &fakeHost{name: name, id: "id-" + name, ip: fmt.Sprint("192.0.2.", len(s.hosts)+1), listed: true, config: c}
	h.raftAddr, h.port.Number = h.ip+":2377", "2377"
	h.promoted = func() { h.voter = true }
	h.spec.Role, h.spec.Availability = swarm.NodeRoleManager, swarm.NodeAvailabilityActive
	if h.voter = name[0] == 'm'; !h.voter {
		h.spec.Role, h.spec.Labels = swarm.NodeRoleWorker, map[string]string{"role": "spare"}
	}
	h.pilot, s.hosts = s.newPilot(h, slog.DiscardHandler), append(s.hosts, h)
	return h
}

func (s *fakeSwarm) newPilot(h *fakeHost, log slog.Handler) *Pilot {
	view := fakeView{s, h}
	return NewPilot(PilotOptions{
		Config: view.config, Engine: view, Manager: fakeManager{view: view}, Network: view, Self: view,
		Sizes: func() (int64, int64) { return 1 << 20, 0 }, Changed: func() {}, Log: slog.New(log),
	})
}

// start runs the pilots until the test ends, and lets them observe the swarm.
func (s *fakeSwarm) start() {
	var wg sync.WaitGroup
	s.t.Cleanup(wg.Wait)
	for _, h := range s.hosts {
		wg.Go(func() { _ = h.pilot.Run(s.t.Context()) }) // always returns nil
	}
	s.wait(10 * time.Second)
}

func (s *fakeSwarm) wait(d time.Duration) {
	// Virtual time creates no happens-before edges for the race detector. The lock orders the test's
	// reads and writes before the pilots' next accesses.
	s.mu.Lock()
	s.mu.Unlock() //nolint:staticcheck // see above
	time.Sleep(d)
	synctest.Wait()
}

func (s *fakeSwarm) find(match func(*fakeHost) bool) *fakeHost {
	if i := slices.IndexFunc(s.hosts, match); i >= 0 {
		return s.hosts[i]
	}
	return nil
}

func (s *fakeSwarm) host(name string) *fakeHost {
	return s.find(func(h *fakeHost) bool { return h.name == name })
}

// edit changes a host, and elects a leader if the change calls for it.
func (s *fakeSwarm) edit(name string, change func(*fakeHost)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(s.host(name))
	s.elect()
}

func (s *fakeSwarm) kill(name string) { s.edit(name, func(h *fakeHost) { h.down = true }) }

//nolint:unparam // the name makes a test readable
func (s *fakeSwarm) revive(name string) { s.edit(name, func(h *fakeHost) { h.down = false }) }

func (h *fakeHost) votes() bool { return h.voter && !h.down }

// dials is the one place that decides which hosts can connect to each other.
func (s *fakeSwarm) dials(from, to *fakeHost) bool {
	return from != nil && to != nil && !from.down && !to.down && !s.cut[[2]*fakeHost{from, to}]
}

// linked reports whether two hosts can dial each other, as raft requires.
func (s *fakeSwarm) linked(a, b *fakeHost) bool { return s.dials(a, b) && s.dials(b, a) }

func (s *fakeSwarm) canLead(h *fakeHost) bool {
	voters, votes := 0, 0
	for _, o := range s.hosts {
		if o.voter {
			voters++
		}
		if o.voter && !o.logStuck && s.linked(h, o) {
			votes++
		}
	}
	return h.voter && !h.logStuck && votes >= quorum.Majority(voters)
}

func (s *fakeSwarm) elect() {
	if s.leader != nil && !s.canLead(s.leader) {
		s.leader, s.electAt = nil, time.Now().Add(s.electionTime)
	}
	if s.leader != nil || time.Now().Before(s.electAt) {
		return
	}
	if candidates := s.names(s.canLead); len(candidates) > 0 {
		s.leader, s.electAt = s.host(candidates[s.term%len(candidates)]), time.Now()
	}
}

func (s *fakeSwarm) names(match func(*fakeHost) bool) (names []string) {
	for _, h := range s.hosts {
		if match(h) {
			names = append(names, h.name)
		}
	}
	return names
}

func (s *fakeSwarm) voters() []string { return s.names(func(h *fakeHost) bool { return h.voter }) }

// on runs hook before each call of that name, with the swarm unlocked. An error from hook fails the
// call. A nil hook removes the previous one. fakeView names the calls.
func (s *fakeSwarm) on(call string, hook func() error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hooks[call] = hook
}

// once is like on, but applies only to the next call.
func (s *fakeSwarm) once(call string, hook func() error) {
	s.on(call, func() error {
		s.on(call, nil)
		return hook()
	})
}

func fail() error { return errInjected }

// record notes a change that the pilot of a host has made, and checks the invariants of all changes.
func (s *fakeSwarm) record(by *fakeHost, verb string, target *fakeHost) {
	change := verb + " " + target.name
	s.changes = append(s.changes, change)
	if s.changed != nil {
		s.changed(by, verb, target)
		return
	}
	if holder := s.holder(); holder.Owner != by.id || holder.Purpose != leasePurpose {
		s.t.Errorf("%s by %s, while the lease is %s", change, by.name, holder)
	}
	if j := s.journal(); !j.Open() {
		s.t.Errorf("%s by %s is not in the journal", change, by.name)
	}
	if by != s.leader {
		s.t.Errorf("%s by %s, which is not the leader", change, by.name)
	}
	s.elect()
	if s.leader == nil {
		s.t.Errorf("%s by %s cost the quorum", change, by.name)
	}
}

func (s *fakeSwarm) putConfig(name string, labels map[string]string) {
	s.index++
	s.configs[name] = lease.Object{ID: "id-" + name, Name: name, Version: s.index, Labels: maps.Clone(labels)}
}

func (s *fakeSwarm) holder() lease.Holder { return lease.ParseHolder(s.configs[lease.Name].Labels) }

// store returns the swarm as the command line on a host sees it.
func (s *fakeSwarm) store(name string) JournalStore { return fakeView{s, s.host(name)} }

// setPause acts like `swarmdr autopilot pause 1h`.
func (s *fakeSwarm) setPause() error {
	return UpdateJournal(context.Background(), s.store("m2"), func(j *membership.Journal) error {
		j.Pause = &membership.Pause{Until: time.Now().Add(time.Hour).UTC(), By: "m2"}
		return nil
	})
}

// frozenStore reads the configs without the lock, the hooks and a quorum.
type frozenStore struct {
	JournalStore
	configs map[string]lease.Object
}

func (frozenStore) Cluster(context.Context) (engine.Cluster, error) { return engine.Cluster{}, nil }

func (f frozenStore) ReadLabels(_ context.Context, name string) (lease.Object, error) {
	if o, ok := f.configs[name]; ok {
		return o, nil
	}
	return lease.Object{}, lease.ErrNotExist
}

func (s *fakeSwarm) journal() membership.Journal {
	j, err := ReadJournal(context.Background(), frozenStore{configs: s.configs})
	require.NoError(s.t, err)
	return j
}

func wantList(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s:\n got %q\nwant %q", what, got, want)
	}
}

func (s *fakeSwarm) wantChanges(want ...string) {
	s.t.Helper()
	wantList(s.t, "changes", s.changes, want...)
}

func (s *fakeSwarm) wantVoters(want ...string) {
	s.t.Helper()
	wantList(s.t, "voters", s.voters(), want...)
}

// wantJournal compares the events, each as "demote m3 done".
func (s *fakeSwarm) wantJournal(want ...string) {
	s.t.Helper()
	var got []string
	for _, e := range s.journal().Events {
		got = append(got, fmt.Sprint(e.Kind, " ", strings.TrimPrefix(e.NodeID, "id-"), " ", e.Outcome))
	}
	wantList(s.t, "journal", got, want...)
}

// wantLabels compares the labels of a node, each as KEY=VALUE, without the time of the last step.
func (s *fakeSwarm) wantLabels(name string, want ...string) {
	s.t.Helper()
	var got []string
	for key, value := range s.host(name).spec.Labels {
		value, _, _ = strings.Cut(value, " ")
		got = append(got, key+"="+value)
	}
	slices.Sort(got)
	wantList(s.t, "labels of "+name, got, want...)
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("error %v, want %v", got, want)
	}
}

func wantText(t *testing.T, got any, part string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), part) {
		t.Errorf("got %q, want it to contain %q", fmt.Sprint(got), part)
	}
}
