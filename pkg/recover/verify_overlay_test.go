package recover

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// fakeOverlay adds overlay networks to fakeManagers, because a real dockerd loses them only by chance.
// The check calls it from one goroutine. m1 is this host.
type fakeOverlay struct {
	*fakeManagers
	// needs is the number of restarts that a manager needs until its port opens.
	needs map[string]int
	// opens is when all ports open by themselves, if it is set.
	opens      time.Time
	noNetworks bool
	firewall   bool // the dockerd processes have joined their networks, whatever the ports do
	restartErr error
	startErr   error
	leases     int
}

func (f *fakeOverlay) Closed(_ context.Context, addrs []string) (closed []bool) {
	for _, addr := range addrs {
		closed = append(closed, f.needs[strings.TrimSuffix(addr, ":2377")] > 0 && (f.opens.IsZero() || time.Now().Before(f.opens)))
	}
	return closed
}

func (f *fakeOverlay) Restart(_ context.Context, n Node, _ string) error {
	f.calls = append(f.calls, "restart "+n.Hostname)
	f.needs[n.Hostname]--
	return f.restartErr
}

func (f *fakeOverlay) Stop(context.Context) error {
	f.calls, f.state["m1"] = append(f.calls, "stop"), ""
	f.needs["m1"]--
	return nil
}

func (f *fakeOverlay) Start(ctx context.Context) error {
	if f.state["m1"] != "" || f.startErr != nil {
		return f.startErr
	}
	return f.fakeManagers.Start(ctx)
}

func (f *fakeOverlay) Hold(ctx context.Context, _ Daemon, _ string, work func(context.Context) error) error {
	f.leases++
	return work(ctx)
}

// splitOverlay has open ports, but the managers that need a restart are outside the gossip.
type splitOverlay struct{ *fakeOverlay }

func (splitOverlay) Closed(_ context.Context, addrs []string) []bool { return make([]bool, len(addrs)) }
func (splitOverlay) Introduce(context.Context, Node, [][]byte) error { return nil }

func (s splitOverlay) Outside(context.Context) (nodes []Node, _ error) {
	for _, n := range s.nodes {
		if s.needs[n.Hostname] > 0 {
			nodes = append(nodes, Node{ID: n.ID, Ready: true})
		}
	}
	return nodes, nil
}

type overlayManager struct {
	fakeManager
	overlay *fakeOverlay
}

func (m overlayManager) Overlays(context.Context) (exist, joined bool, err error) {
	return !m.overlay.noNetworks, m.overlay.firewall || m.overlay.needs[m.name] <= 0, nil
}

// overlayCase returns a recovery from a lost quorum that has joined m2 and promoted m3.
func overlayCase(t *testing.T, needs map[string]int) (*run, *fakeOverlay) {
	f := &fakeOverlay{fakeManagers: newFakeManagers(t), needs: needs}
	r := f.run("m1")
	r.o.Overlay, r.o.Control, r.o.Lease = f, f, f
	r.o.Gather.Survivor = overlayManager{fakeManager{f: f.fakeManagers, name: "m1"}, f}
	r.o.Gather.Managers = []NamedDaemon{{Name: "m2", Daemon: overlayManager{fakeManager{f: f.fakeManagers, name: "m2"}, f}}}
	r.o.StateDir = t.TempDir()
	r.journal.path = journalPath(r.o.StateDir)
	r.plan().Situation, r.plan().Services = QuorumLost, &ServicePlan{}
	return r, f
}

func brokenOnly(name string) func(*run, *fakeOverlay) {
	return func(r *run, _ *fakeOverlay) {
		r.plan().Situation, r.plan().Broken = ManagerBroken, []Broken{{Hostname: name, Here: name == "m1"}}
	}
}

func TestVerifyOverlays(t *testing.T) {
	const here = "stop, start, unlock m1"
	type needs = map[string]int
	for _, c := range []struct {
		name    string
		needs   needs
		change  func(*run, *fakeOverlay)
		calls   string
		problem string // its node and the end of its reason
		waits   bool   // without a restart or a problem
	}{
		{name: "healthy"},
		{name: "no service plan", needs: needs{"m1": 1}, change: func(r *run, _ *fakeOverlay) { r.plan().Services = nil }},
		{name: "no overlay network", needs: needs{"m1": 1, "m3": 1}, change: func(_ *run, f *fakeOverlay) { f.noNetworks = true }},
		{name: "a firewall refuses", needs: needs{"m1": 1, "m2": 1}, change: func(_ *run, f *fakeOverlay) { f.firewall = true }},
		{name: "the port opens late", needs: needs{"m2": 1}, waits: true, change: func(_ *run, f *fakeOverlay) { f.opens = time.Now().Add(10 * time.Second) }},
		{name: "this host", needs: needs{"m1": 1}, calls: here},
		{name: "the old gossip has the port", needs: needs{"m2": 1}, calls: "restart m2", change: func(r *run, f *fakeOverlay) { r.o.Overlay = splitOverlay{f} }},
		{name: "a firewall drops the gossip", needs: needs{"m2": 1}, change: func(r *run, f *fakeOverlay) {
			r.o.Overlay = splitOverlay{f}
			f.firewall = true
		}},
		{name: "all hosts", needs: needs{"m1": 2, "m2": 1, "m3": 1}, calls: here + ", " + here + ", restart m2, restart m3"},
		{name: "restarts do not help", needs: needs{"m1": 6}, calls: strings.Repeat(here+", ", 4) + here, problem: "m1: restarts did not help."},
		{name: "the only manager", needs: needs{"m1": 1}, calls: here, change: func(_ *run, f *fakeOverlay) { f.nodes = f.nodes[:1] }},
		{
			name: "two managers", needs: needs{"m1": 1}, problem: "m1: 1 of 2 voters reachable, 2 needed without it.",
			change: func(_ *run, f *fakeOverlay) { f.nodes = f.nodes[:2] },
		},
		{
			name: "another manager is down", needs: needs{"m2": 1}, problem: "m2: 1 of 3 voters reachable, 2 needed without it.",
			change: func(_ *run, f *fakeOverlay) { f.state["m3"] = "" },
		},
		{
			name: "no agent", needs: needs{"m2": 1}, calls: "restart m2", problem: "m2: no agent answers.",
			change: func(_ *run, f *fakeOverlay) { f.restartErr = errors.New("no agent answers") },
		},
		{name: "only the repaired manager", needs: needs{"m1": 1, "m2": 1, "m3": 1}, calls: "restart m2", change: brokenOnly("m2")},
		{name: "the repaired manager here, without a key", needs: needs{"m1": 1}, calls: here, change: func(r *run, f *fakeOverlay) {
			brokenOnly("m1")(r, f)
			r.o.Gather = GatherOptions{Survivor: r.o.Gather.Survivor, Managers: r.o.Gather.Managers}
		}},
	} {
		bubble(t, c.name, func(t *testing.T) {
			r, f := overlayCase(t, c.needs)
			if c.change != nil {
				c.change(r, f)
			}
			begin := time.Now()
			require.NoError(t, r.verifier.verifyOverlays(t.Context()))
			f.wantCalls(t, c.calls)
			if waited := time.Since(begin) > 0; waited != (c.waits || c.calls+c.problem != "") {
				t.Errorf("it took %v", time.Since(begin))
			}
			if took := f.leases > 0; took != (c.calls+c.problem != "" && !r.plan().serves()) {
				t.Errorf("it took the lease %d times", f.leases)
			}
			node, reason, _ := strings.Cut(c.problem, ": ")
			if p := r.journal.Problems; len(p) != boolToInt(node != "") || node != "" && (p[0].Node != node || !strings.HasSuffix(p[0].Reason, reason)) {
				t.Errorf("problems %+v, want %q", p, c.problem)
			}
		})
	}
}

func TestOverlayRestartFails(t *testing.T) {
	bubble(t, "the next run starts dockerd", func(t *testing.T) {
		r, f := overlayCase(t, map[string]int{"m1": 1})
		brokenOnly("m1")(r, f)
		r.plan().Broken[0].Here = false // the fake has no directory to verify
		r.plan().Steps, r.journal.Done = []Step{{Kind: StepStart}, {Kind: StepVerifyRepair}}, []Done{{Step: 0}}
		r.o.Gather.Managers = append(r.o.Gather.Managers, NamedDaemon{Name: "m1", Daemon: r.o.Gather.Survivor})
		f.startErr = errors.New("killed")
		if err := r.verifier.verifyRepair(t.Context()); !errors.Is(err, ErrLeftDown) {
			t.Fatalf("got %v", err)
		}
		f.startErr = nil
		require.NoError(t, r.joiner.restartSurvivor(t.Context()))
		require.NoError(t, r.verifier.verifyRepair(t.Context()))
		f.wantCalls(t, "stop, start, unlock m1")
	})
}

func TestOverlaysOfAFinishedRecovery(t *testing.T) {
	bubble(t, "checked and not restarted", func(t *testing.T) {
		r, f := overlayCase(t, map[string]int{"m2": 1})
		other := Problem{Node: "m2", Reason: "Something else."}
		r.journal.Finished, r.journal.Problems = time.Now(), []Problem{other, {Node: "m2", Reason: noOverlay, Kind: problemNoOverlay}}
		want := func(when string, n int) {
			require.NoError(t, r.verifier.verifyOverlays(t.Context()))
			if p := r.journal.Problems; len(p) != n || !slices.Contains(p, other) {
				t.Errorf("%s: %+v", when, p)
			}
		}
		want("still closed", 2)
		f.needs["m2"], f.state["m2"] = 0, StateLocked
		want("unreachable", 2)
		f.state["m2"] = StateActive
		want("repaired", 1)
		f.wantCalls(t, "")
		if j, err := OpenJournal(r.o.StateDir); err != nil || len(j.Problems) != 1 {
			t.Errorf("on disk: %+v, %v", j, err)
		}
	})
}
