package recover

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// downManager lists reachable managers as down, which a real leader does only by chance.
type downManager struct {
	overlayManager
	down func(hostname string) bool
}

func (m downManager) Nodes(ctx context.Context) ([]Node, error) {
	nodes, err := m.overlayManager.Nodes(ctx)
	for i, n := range nodes {
		nodes[i].Down = m.down(n.Hostname)
		nodes[i].Ready = !nodes[i].Down
	}
	return nodes, err
}

func downCase(t *testing.T, down func(f *fakeOverlay, hostname string) bool) (*run, *fakeOverlay) {
	r, f := overlayCase(t, map[string]int{})
	manager := func(name string) downManager {
		return downManager{
			overlayManager{fakeManager{f: f.fakeManagers, name: name}, f},
			func(hostname string) bool { return down(f, hostname) },
		}
	}
	r.o.Gather.Survivor, r.o.Gather.Managers[0].Daemon = manager("m1"), manager("m2")
	return r, f
}

func wantDown(t *testing.T, r *run, want ...string) {
	t.Helper()
	require.NoError(t, r.verifier.verifyNodes(t.Context()))
	var got []string
	for _, p := range r.journal.Problems {
		got = append(got, p.Node)
	}
	if !slices.Equal(got, want) {
		t.Errorf("problems %+v, want problems for %v", r.journal.Problems, want)
	}
}

func TestVerifyNotDown(t *testing.T) {
	const restart = "stop, start, unlock m1"
	for _, c := range []struct {
		name, down string
		lasts      time.Duration // 0 means forever
		cured      bool          // by a restart
		change     func(*run, *fakeOverlay)
		calls      string
		problems   []string
	}{
		{name: "it registers late", down: "m1", lasts: 20 * time.Second},
		{name: "a restart helps", down: "m1", cured: true, calls: restart},
		{name: "a restart helps the repaired manager", down: "m1", cured: true, calls: restart, change: brokenOnly("m1")},
		{name: "another host", down: "m2", problems: []string{"m2"}},
		{name: "not part of the recovery", down: "m1", change: brokenOnly("m2")},
		{name: "a restart does not help", down: "m1", calls: restart, problems: []string{"m1"}},
		{name: "the only manager", down: "m1", cured: true, calls: restart, change: func(_ *run, f *fakeOverlay) { f.nodes = f.nodes[:1] }},
		{name: "no service plan", down: "m1", problems: []string{"m1"}, change: func(r *run, _ *fakeOverlay) { r.plan().Services = nil }},
		{name: "the quorum needs it", down: "m1", problems: []string{"m1"}, change: func(_ *run, f *fakeOverlay) { f.state["m3"] = "" }},
	} {
		bubble(t, c.name, func(t *testing.T) {
			begin := time.Now()
			r, f := downCase(t, func(f *fakeOverlay, hostname string) bool {
				return hostname == c.down && (c.lasts == 0 || time.Since(begin) < c.lasts) && (!c.cured || len(f.calls) == 0)
			})
			if c.change != nil {
				c.change(r, f)
			}
			wantDown(t, r, c.problems...)
			f.wantCalls(t, c.calls)
		})
	}
}

func TestDownManagerDoesNotStart(t *testing.T) {
	bubble(t, "the recovery does not finish", func(t *testing.T) {
		r, f := downCase(t, func(_ *fakeOverlay, hostname string) bool { return hostname == "m1" })
		f.startErr = errors.New("killed")
		if err := r.verifier.verifyNodes(t.Context()); !errors.Is(err, ErrLeftDown) {
			t.Errorf("got %v", err)
		}
	})
}

func TestDownManagerOfAFinishedRecovery(t *testing.T) {
	bubble(t, "checked and not restarted", func(t *testing.T) {
		down := "m1"
		r, f := downCase(t, func(_ *fakeOverlay, hostname string) bool { return hostname == down })
		r.journal.Finished = time.Now()
		wantDown(t, r, "m1")
		wantDown(t, r, "m1")
		down = ""
		r.plan().Services = nil
		require.NoError(t, r.finish(t.Context()))
		f.wantCalls(t, "")
	})
}
