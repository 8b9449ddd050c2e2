package recover

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// The quorum is lost after each entry of a recorded demotion; see testfixtures/README.md. The rotation of the CA
// at its end makes both workers ask for certificates, which must not make them managers.
func TestDemotedAtEachEntry(t *testing.T) {
	recorded, err := snapshot.VerifyDir(os.DirFS("testdata/demoted"), unlock.Key{})
	require.NoError(t, err)
	log := recorded.Log
	ids := map[string]string{}
	for _, o := range recorded.State.OfKind(raftlog.KindNode) {
		ids[o.Name] = o.ID
	}
	seen := map[api.IssuanceStatus_State]bool{}
	for last := uint64(1); last <= log.LastIndex(); last++ {
		state, err := log.State(raftlog.StateOptions{Through: last})
		require.NoError(t, err)
		m1, _ := state.Object(raftlog.KindNode, ids["m1"])
		m3, err := state.Node(ids["m3"])
		require.NoError(t, err)
		var want []Worker
		if m3 != nil && m3.Spec.DesiredRole == api.NodeRoleWorker && m1.Label("later") == "" {
			want = []Worker{{NodeID: m3.ID, Hostname: "m3"}}
			seen[m3.Certificate.Status.State] = m3.Certificate.Role == api.NodeRoleWorker
		}
		for _, commit := range []uint64{last - 1, last} {
			got, err := (&Evidence{state: state}).recentlyDemoted(t.Context(), nil, func(yield func(raftlog.Entry, error) bool) {
				for entry, err := range log.Entries(1) {
					entry.Committed = entry.Index <= commit
					if entry.Index > last || !yield(entry, err) {
						return
					}
				}
			})
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("index %d, commit %d: got %v, %v, want %v", last, commit, got, err, want)
			}
		}
	}
	if !seen[api.IssuanceStateRenew] || !seen[api.IssuanceStateIssued] {
		t.Errorf("the recording lacks the request for a worker's certificate, or its answer: %v", seen)
	}
}

// m3 is demoted while it is down, so it never gets the certificate of a worker.
func TestDemotedWhileDown(t *testing.T) {
	recorded, err := snapshot.VerifyDir(os.DirFS("testdata/demoted"), unlock.Key{})
	require.NoError(t, err)
	nodes := recorded.State.OfKind(raftlog.KindNode)
	m3, _ := find.First(nodes, func(o raftlog.Object) bool { return o.Name == "m3" })
	down, err := m3.Edit(recorded.State.Index+1, func(o api.StoreObject) {
		n := o.(*api.Node)
		n.Certificate.Role = api.NodeRoleManager
		n.Status.State = api.NodeStatus_DOWN
	})
	require.NoError(t, err)
	require.NoError(t, recorded.State.Put(down))

	runs := map[string]reach.Sighting{m3.ID: {IP: "192.0.2.3"}}
	for name, c := range map[string]struct {
		seen  map[string]reach.Sighting
		agent Agents
		want  []Worker
	}{
		"silent":             {},
		"with its log":       {runs, answeringAgent{}, nil},
		"with another error": {runs, answeringAgent{err: os.ErrPermission}, nil},
		"without a log":      {runs, answeringAgent{err: raftlog.ErrWorkerDir}, []Worker{{NodeID: m3.ID, Hostname: "m3"}}},
	} {
		e := &Evidence{state: recorded.State, seen: c.seen}
		e.nonVoters = e.readNonVoters()
		got, err := e.recentlyDemoted(t.Context(), c.agent, func(func(raftlog.Entry, error) bool) {})
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, %v, want %v", name, got, err, c.want)
		}
		if slices.Contains(e.DemotedDown, m3.ID) != (c.want == nil) {
			t.Errorf("%s: the nodes that may return later are %v", name, e.DemotedDown)
		}
	}
}

type answeringAgent struct {
	Agents
	err error
}

func (a answeringAgent) Ask(context.Context, []Peer) []AgentAnswer {
	return []AgentAnswer{{Err: a.err}}
}

func TestLockedDemotedNodeIsUnlocked(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Plan)
		calls  string
	}{
		"with its login":    {func(*Plan) {}, "unlock m3, demote id-m3"},
		"on another host":   {func(p *Plan) { p.Evidence.RunningWorkers[0].Status.Hostname = "other" }, ""},
		"if joining is bad": {func(p *Plan) { p.JoinFault = "fault" }, ""},
	} {
		bubble(t, name, func(t *testing.T) {
			f := newFakeManagers(t)
			f.state["m3"] = StateLocked
			r := f.run("m1")
			r.plan().Evidence.Demoted = []Worker{{NodeID: "id-m3", Hostname: "m3"}}
			r.plan().Evidence.RunningWorkers = []Manager{{Name: "m3", NodeID: "id-m3", Status: Status{Hostname: "m3"}}}
			r.o.Gather.Workers = []NamedDaemon{{Name: "m3", Daemon: fakeManager{f: f, name: "m3"}}}
			c.change(r.plan())
			require.NoError(t, r.joiner.demoteAgain(t.Context(), "id-m3"))
			f.wantCalls(t, c.calls)
		})
	}
}

// The recovered log lists a recently demoted node as a manager. m3 is the host that takes its place.
func TestDemotedAndLostIsReplaced(t *testing.T) {
	lose := func(t *testing.T) (*fakeManagers, *run, NamedDaemon) {
		f := newFakeManagers(t)
		f.rejoined("m3", StateActive)
		f.nodes[2].Ready = false
		r := f.run("m1")
		r.plan().Situation = QuorumLost
		r.plan().Evidence.Demoted = []Worker{{NodeID: "id-m3", Hostname: "m3"}}
		r.plan().Evidence.NewWorkers = []Manager{{Name: "m3", NodeID: "id-m3"}}
		return f, r, NamedDaemon{Name: "m3", Daemon: fakeManager{f: f, name: "m3"}}
	}
	wantNoWait := func(t *testing.T, r *run) {
		began := time.Now()
		require.NoError(t, r.joiner.demoteAgain(t.Context(), "id-m3"))
		if took := time.Since(began); took >= r.o.Wait {
			t.Errorf("waited %s for the lost node", took)
		}
	}
	bubble(t, "by a worker", func(t *testing.T) {
		f, r, host := lose(t)
		wantNoWait(t, r)
		err := r.view.members().replaceWorker(t.Context(), "id-m3", host)
		require.NoError(t, err)
		f.wantCalls(t, "remove id-m3")
	})
	bubble(t, "by a manager", func(t *testing.T) {
		_, r, _ := lose(t)
		r.plan().Evidence.NewWorkers = nil
		r.plan().Evidence.Managers = []Manager{{Name: "m3"}}
		wantNoWait(t, r)
	})
	bubble(t, "unless it has reconnected", func(t *testing.T) {
		f, r, host := lose(t)
		f.nodes[2] = Node{ID: "id-m3", Hostname: "old", Manager: true, Voter: true, Ready: true}
		f.state["old"] = StateActive
		wantNoWait(t, r)
		if err := r.view.members().replaceWorker(t.Context(), "id-m3", host); !errors.Is(err, ErrAlive) {
			t.Errorf("got %v, want ErrAlive", err)
		}
		f.wantCalls(t, "demote id-m3")
	})
}
