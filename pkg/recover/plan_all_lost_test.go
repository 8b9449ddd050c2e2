package recover

import (
	"context"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// savedDir simulates an unpacked snapshot from a directory.
type savedDir struct {
	fs.FS
	dir string
}

func (d savedDir) Extract(_ context.Context, dst string) error {
	return os.CopyFS(dst, os.DirFS(d.dir))
}

// lostCase returns a new host that replaces a manager, and that manager's snapshot. The
// whole swarm is gone.
func lostCase(t *testing.T) (s *fakeSwarm, before *snapshot.VerifiedDir, source *SnapshotSource) {
	t.Helper()
	s = newFakeSwarm(t, fixture.Autolock)
	before, source = s.lose(t)
	return s, before, source
}

// lose replaces the survivor by a new host and returns a snapshot of it.
func (s *fakeSwarm) lose(t *testing.T) (before *snapshot.VerifiedDir, source *SnapshotSource) {
	t.Helper()
	before = s.verified()
	saved := savedDir{dir: filepath.Join(t.TempDir(), "saved")}
	saved.FS = os.DirFS(saved.dir)
	require.NoError(t, os.Rename(s.swarm.Dir, saved.dir))
	require.NoError(t, os.Mkdir(s.swarm.Dir, 0o700))
	s.state = StateInactive
	m := &snapshot.Manifest{Name: "a-snapshot", SealedSHA256: "0123", Created: time.Now(), Engine: "28.5.2", Contents: before.Contents}
	return before, &SnapshotSource{Open: func(context.Context) (*snapshot.Manifest, OpenedSnapshot, error) { return m, saved, nil }}
}

func (s *fakeSwarm) lostOptions(stateDir string, source *SnapshotSource, plan PlanOptions) RunOptions {
	o := s.options(stateDir, plan)
	o.Gather.Snapshot = source
	return o
}

// wantRestored checks the result that every recovery from a snapshot must have.
func (s *fakeSwarm) wantRestored(t *testing.T, j *Journal, before *snapshot.VerifiedDir) {
	t.Helper()
	if j.Finished.IsZero() || len(j.Done) != len(j.Plan.Steps) || j.Plan.Situation != AllLost {
		t.Errorf("%s, unfinished: %+v", j.Plan.Situation, j.Done)
	}
	p, want := s.verified(), before.Contents
	if s.state != StateActive || s.down || !s.keyInfo().Locked {
		t.Errorf("the manager is %s, down %v, locked %v", s.state, s.down, s.keyInfo().Locked)
	}
	if p.Contents.NodeID != want.NodeID || p.Contents.ClusterID != want.ClusterID || p.Contents.Objects["secret"] != want.Objects["secret"] {
		t.Errorf("%+v", p.Contents)
	}
	if _, err := os.Stat(filepath.Join(s.swarm.Dir, "worker")); err == nil {
		t.Error("the tasks of another host are there")
	}
	s.wantBeside(t, filepath.Base(j.Aside))
	if nodes, err := s.Nodes(t.Context()); err != nil || tallyOf(nodes).reachable != 3 || len(nodes) != 3 {
		t.Errorf("nodes %+v, %v", nodes, err)
	}
}

// wantBeside checks which directories are next to the swarm directory.
func (s *fakeSwarm) wantBeside(t *testing.T, names ...string) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Dir(s.swarm.Dir))
	if err != nil || len(entries) != 1+len(names) {
		t.Errorf("beside the swarm directory: %v, %v", entries, err)
	}
	for _, name := range names {
		if _, err := os.Stat(filepath.Join(filepath.Dir(s.swarm.Dir), name)); err != nil {
			t.Error(err)
		}
	}
}

// lostMethods returns the kinds of recovery from a snapshot.
func lostMethods() map[string]PlanOptions {
	return map[string]PlanOptions{
		"force-new-cluster": {Method: ForceNewCluster},
		"rebuild":           {Method: Rebuild},
		"moved":             {Advertise: "10.98.0.3", Addresses: map[string]string{"m2": "10.98.0.2"}},
	}
}

// The next run ends as if nothing had happened, killed or not.
func TestAllLostKilledAnywhere(t *testing.T) {
	for name, plan := range lostMethods() {
		t.Run(name, func(t *testing.T) {
			killedAnywhere(t, 20, func(t *testing.T) (*fakeSwarm, RunOptions, func(*Journal)) {
				s, before, source := lostCase(t)
				return s, s.lostOptions(t.TempDir(), source, plan), func(j *Journal) {
					s.wantRestored(t, j, before)
					wantOnce(t, s)
					wantJoinedAt(t, s, j)
				}
			})
		})
	}
}

// wantJoinedAt checks that managers advertise the given address, or the address in the log if the
// swarm does not move.
func wantJoinedAt(t *testing.T, s *fakeSwarm, j *Journal) {
	t.Helper()
	want := map[string]string{"m1": "10.99.0.11:2377", "m2": "10.99.0.12:2377"}
	if j.Plan.moved() {
		want = map[string]string{"m1": "", "m2": "10.98.0.2:2377"}
	}
	for name, addr := range want {
		if got := s.others[name].join; got.Advertise != addr || got.Remote != j.Plan.Address {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// Once the new directory is in place, the run does not need the store.
func TestAllLostContinuesWithoutTheStore(t *testing.T) {
	bubble(t, "no store", func(t *testing.T) {
		s, before, source := lostCase(t)
		o := s.lostOptions(t.TempDir(), source, PlanOptions{})
		token := planned(t, o).Token
		s.hook = failOn("join m1")
		if _, err := Run(t.Context(), token, o); !errors.Is(err, errFault) {
			t.Fatal(err)
		}
		s.hook = nil
		source.Open = func(context.Context) (*snapshot.Manifest, OpenedSnapshot, error) { return nil, nil, errFault }
		j, err := Run(t.Context(), token, o)
		require.NoError(t, err)
		s.wantRestored(t, j, before)
	})
}

func failOn(name string) func(string, bool) error {
	return func(call string, _ bool) error {
		if call == name {
			return errFault
		}
		return nil
	}
}

func TestNotHereListsManagers(t *testing.T) {
	bubble(t, "", func(t *testing.T) {
		s, _, source := lostCase(t)
		e := gather(t, s.lostOptions("", source, PlanOptions{}).Gather)
		e.Snapshot.Here = false
		_, err := NewPlan(e, PlanOptions{})
		for _, p := range append(e.Peers, e.Snapshot.Manager) {
			if err == nil || !strings.Contains(err.Error(), p.Hostname+" at "+p.Addr) {
				t.Errorf("%s is not in %v", p.Hostname, err)
			}
		}
	})
}

func TestPlanAllLostRefuses(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(e *Evidence, o *PlanOptions)
		want   error
	}{
		{"another address", func(e *Evidence, _ *PlanOptions) { e.Snapshot.Here = false }, ErrNotHere},
		{"a newer log here", func(e *Evidence, _ *PlanOptions) {
			e.Snapshot.Local = &Position{ClusterID: e.Contents.ClusterID, Term: e.Contents.Term, Index: e.Contents.Index + 1}
		}, ErrBehind},
		{"a newer log elsewhere", func(e *Evidence, _ *PlanOptions) {
			e.Others = []Position{{Hostname: "m1", NodeID: "x", Term: e.Contents.Term + 1}}
		}, ErrBehind},
		{"a majority", func(e *Evidence, _ *PlanOptions) { e.Peers[0].Alive, e.Peers[1].Alive = true, true }, ErrQuorumAlive},
		{"the manager itself", func(e *Evidence, _ *PlanOptions) { e.Snapshot.Manager.Alive = true }, ErrSharedID},
		{"a leader", func(e *Evidence, _ *PlanOptions) { e.Managers[0].Leads = true }, ErrQuorumAlive},
		{"a manager with its log", func(e *Evidence, _ *PlanOptions) { e.Managers[0].Status.State = StateLocked }, ErrLogPositionUnknown},
		{"a majority with their logs", func(e *Evidence, _ *PlanOptions) {
			e.Managers[0].Status.State = StateLocked
			e.Managers[1].Status.State = StateLocked
		}, ErrRevivable},
		{"a swarm here", func(e *Evidence, _ *PlanOptions) { e.Leads = true }, ErrNothingToDo},
		{"another swarm here", func(e *Evidence, _ *PlanOptions) { e.Engine.ClusterID = "other" }, ErrOtherSwarm},
		{"a worker here", func(e *Evidence, _ *PlanOptions) { e.Engine.State = StateActive }, ErrOtherSwarm},
		{"another swarm's directory", func(e *Evidence, _ *PlanOptions) { e.Snapshot.LocalCluster = "other" }, ErrOtherSwarm},
		{"removed", func(e *Evidence, _ *PlanOptions) { e.Removed = true }, ErrNotVoter},
		{"named twice", func(e *Evidence, _ *PlanOptions) { e.Managers[1].Name = "m1" }, nil},
		{"an address of nobody", func(_ *Evidence, o *PlanOptions) { o.Addresses = map[string]string{"m7": "10.0.0.7"} }, nil},
		{"moved by force", func(_ *Evidence, o *PlanOptions) { o.Method, o.Advertise = ForceNewCluster, "10.98.0.3" }, nil},
	} {
		bubble(t, c.name, func(t *testing.T) {
			s, _, source := lostCase(t)
			e := gather(t, s.lostOptions("", source, PlanOptions{}).Gather)
			o := PlanOptions{}
			if _, err := NewPlan(e, o); err != nil {
				t.Fatal(err)
			}
			c.change(e, &o)
			p, err := NewPlan(e, o)
			if err == nil || c.want != nil && !errors.Is(err, c.want) || p != nil {
				t.Errorf("got %v", err)
			}
		})
	}
}

// A minority that answers is no reason to refuse if its logs are discarded. The same applies to a log
// on this host.
func TestPlanAllLostContinues(t *testing.T) {
	bubble(t, "goes on", func(t *testing.T) {
		s, _, source := lostCase(t)
		e := gather(t, s.lostOptions("", source, PlanOptions{}).Gather)
		e.Peers[0].Alive = true
		e.Snapshot.Local = &Position{NodeID: "own", Term: e.Contents.Term + 1, Index: e.Contents.Index + 23}
		if _, err := NewPlan(e, PlanOptions{Behind: []string{"own"}}); !errors.Is(err, ErrLogPositionUnknown) {
			t.Errorf("got %v", err)
		}
		p, err := NewPlan(e, PlanOptions{Behind: []string{"own", e.Peers[0].Hostname}})
		require.NoError(t, err)
		if n := p.KnownLost(); n != 23 {
			t.Errorf("%d entries are known to be lost", n)
		}
	})
}

// The manager whose identity is taken must not come back, unless this is its host.
func TestPlanAllLostFencesTheDuplicate(t *testing.T) {
	bubble(t, "twin", func(t *testing.T) {
		s, _, source := lostCase(t)
		source.Addrs = []netip.Addr{netip.MustParseAddr("10.98.0.3")}
		o := s.lostOptions("", source, PlanOptions{Advertise: "10.98.0.3"})
		e := gather(t, o.Gather)
		p, err := NewPlan(e, o.Plan)
		if err != nil || p.Token != "" || len(p.Unfenced()) != 1 || p.Unfenced()[0] != "m3" {
			t.Fatalf("%+v, %v", p, err)
		}
		o.Plan.Fenced = []string{"m3"}
		if p, err = NewPlan(e, o.Plan); err != nil || p.Token == "" {
			t.Errorf("%+v, %v", p, err)
		}
	})
}
