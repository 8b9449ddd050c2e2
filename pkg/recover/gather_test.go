package recover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func gather(t *testing.T, o GatherOptions) *Evidence {
	t.Helper()
	e, err := Gather(t.Context(), o)
	require.NoError(t, err)
	return e
}

func TestGather(t *testing.T) {
	bubble(t, "a survivor that is down", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		before := fingerprint(t, s.swarm.Dir)
		s.down, s.others["m2"].down = true, true
		e := gather(t, s.options("", PlanOptions{}).Gather)
		if e.Hostname != "m3" || e.Contents.Address != "10.99.0.13:2377" || e.EngineError != errDown.Error() || e.Leads || e.Removed || e.Torn {
			t.Errorf("%+v", e)
		}
		if e.Contents.KeyFingerprint != s.swarm.Key.Fingerprint() {
			t.Errorf("%+v", e.Contents)
		}
		var peers []string
		for _, p := range e.Peers {
			peers = append(peers, fmt.Sprintf("%s %s %v", p.Hostname, p.Addr, p.Alive))
		}
		if got := strings.Join(peers, ", "); !strings.Contains(got, "m1 10.99.0.11:2377 false") || !strings.Contains(got, "m2 10.99.0.12:2377 false") || len(peers) != 2 {
			t.Errorf("peers %s", got)
		}
		m1, m2 := e.Managers[0], e.Managers[1]
		if m1.NodeID != s.oldID("m1") || m1.Addr != "10.99.0.11:2377" || m1.Status.State != StateInactive || m1.keepsLog() {
			t.Errorf("%+v", m1)
		}
		if m2.Error == "" || m2.keepsLog() {
			t.Errorf("%+v", m2)
		}
		if len(s.calls) > 0 || fingerprint(t, s.swarm.Dir) != before {
			t.Errorf("something was changed: %v", s.calls)
		}
	})
}

// An acknowledged write beyond the commit index is listed by name, without its contents.
func TestGatherReportsTheTail(t *testing.T) {
	bubble(t, "tail", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		e := gather(t, s.options("", PlanOptions{}).Gather)
		if len(e.Tail) != 1 || e.Tail[0].What != "create secret last-write" || e.Tail[0].Index != e.Contents.Index {
			t.Errorf("%+v", e.Tail)
		}
	})
	bubble(t, "torn", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		require.NoError(t, cutLog(s))
		if e := gather(t, s.options("", PlanOptions{}).Gather); !e.Torn || len(e.Tail) != 0 {
			t.Errorf("%v, %+v", e.Torn, e.Tail)
		}
	})
}

// The path of the directory is cleaned, so that the plan always has the same name.
func TestGatherCleansTheDirectory(t *testing.T) {
	s := newFakeSwarm(t, fixture.Autolock)
	t.Chdir(filepath.Dir(s.swarm.Dir))
	want := planned(t, s.options("", PlanOptions{}))
	for _, dir := range []string{s.swarm.Dir + "/", "swarm", "./swarm/", s.swarm.Dir + "/../swarm"} {
		o := s.options("", PlanOptions{})
		o.Gather.Dir = dir
		if p := planned(t, o); p.Evidence.Dir != s.swarm.Dir || p.Token != want.Token {
			t.Errorf("%s: %s, %s", dir, p.Evidence.Dir, p.Token)
		}
	}
}

// answers implements Prober, in the order of the log's voters.
type answers []string

func (a answers) Probe(_ context.Context, addrs []string) []Answer {
	all := make([]Answer, len(addrs))
	for i := range addrs {
		all[i].NodeID = a[i]
	}
	return all
}

func TestGatherProbes(t *testing.T) {
	bubble(t, "answers", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options("", PlanOptions{}).Gather
		unreachable := gather(t, o)
		o.Prober = answers{unreachable.Peers[0].NodeID, "another"}
		e := gather(t, o)
		if !e.Peers[0].Alive || e.Peers[0].AnswersAs != "" || !e.Peers[1].Alive || e.Peers[1].AnswersAs != "another" {
			t.Errorf("%+v", e.Peers)
		}
		second := e.Peers[1].NodeID
		o.Prober = answers{second, ""}
		if e := gather(t, o); e.Peers[0].Alive || !e.Peers[0].Replaced() || !e.Peers[1].Alive {
			t.Errorf("the old node of a host that was reinstalled: %+v", e.Peers)
		}
		o.Prober = answers{"", ""}
		if e := gather(t, o); e.Peers[0].Alive || e.Peers[1].Alive || e.Peers[1].AnswersAs != "" {
			t.Errorf("%+v", e.Peers)
		}
	})
}

// fixedProber implements Prober. One voter answers.
type fixedProber Answer

func (h fixedProber) Probe(_ context.Context, addrs []string) []Answer {
	return append([]Answer{Answer(h)}, make([]Answer, len(addrs)-1)...)
}

// A manager of another swarm at a voter's address is reported, but does not count as
// alive. A certificate without a swarm may be one of ours and counts.
func TestGatherDistinguishesSwarms(t *testing.T) {
	bubble(t, "answers", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options("", PlanOptions{}).Gather
		cluster := gather(t, o).Contents.ClusterID
		for _, c := range []struct {
			cluster string
			alive   bool
		}{{cluster, true}, {"other", false}, {"", true}} {
			o.Prober = fixedProber{NodeID: "x", ClusterID: c.cluster, Role: nodecert.ManagerRole}
			p := gather(t, o).Peers[0]
			if p.Alive != c.alive || p.foreign() == c.alive || p.Answer == nil || p.Answer.ClusterID != c.cluster {
				t.Errorf("of %q: %+v", c.cluster, p)
			}
		}
	})
}

// A named dockerd reports whether it has a leader, and its host reports its log.
func TestGatherAsksManagers(t *testing.T) {
	bubble(t, "asked", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options("", PlanOptions{}).Gather
		m1, m2 := s.others["m1"], s.others["m2"]
		m1.state, m1.id, m1.leader = StateActive, s.oldID("m1"), s.oldID("m2")
		m2.down = true
		o.Managers[1].Position = func(context.Context) (*Position, error) {
			return &Position{Hostname: "m2", NodeID: s.oldID("m2"), Term: 9, Index: 9, Stopped: true}, nil
		}
		e := gather(t, o)
		if !e.Managers[0].Leads || e.Managers[0].Stopped || !e.Managers[1].Stopped || e.Managers[1].Leads {
			t.Errorf("%+v", e.Managers)
		}
		if len(e.Others) != 1 || e.Others[0].Term != 9 {
			t.Errorf("%+v", e.Others)
		}
		o.Managers[1].Position = func(context.Context) (*Position, error) { return nil, errFault }
		if e := gather(t, o); e.Managers[1].LogError != errFault.Error() || len(e.Others) > 0 {
			t.Errorf("%+v", e.Managers[1])
		}
	})
}

// leading simulates a survivor that lists a leader until the given time.
type leading struct {
	*fakeSwarm
	until time.Time
}

func (l leading) Nodes(context.Context) ([]Node, error) {
	if time.Now().After(l.until) {
		return nil, errors.New("no leader")
	}
	return []Node{{ID: "x", Leader: true}}, nil
}

func TestGatherWaitsForAStaleLeader(t *testing.T) {
	tier.Need(t, tier.Quick)
	for _, c := range []struct {
		name     string
		duration time.Duration
		alive    bool
		leads    bool
	}{
		{"steps down", 17 * time.Second, false, false},
		{"stays", time.Hour, false, true},
		{"with a majority, at once", time.Hour, true, true},
	} {
		bubble(t, c.name, func(t *testing.T) {
			s := newFakeSwarm(t, fixture.Autolock)
			s.state = StateActive
			begin := time.Now()
			o := s.options("", PlanOptions{}).Gather
			o.Survivor = leading{s, begin.Add(c.duration)}
			if c.alive {
				o.Prober = answers{"x", "y"}
			}
			if e := gather(t, o); e.Leads != c.leads {
				t.Errorf("leads %v", e.Leads)
			}
			if c.alive && time.Since(begin) > time.Second {
				t.Errorf("after %v", time.Since(begin))
			}
		})
	}
}

// hanging simulates a survivor that accepts a request and never answers.
type hanging struct{ *fakeSwarm }

func (hanging) Status(context.Context) (Status, error) {
	return Status{}, fmt.Errorf("read status: %w", ErrTimeout)
}

func TestGatherOfAHangingDaemon(t *testing.T) {
	tier.Need(t, tier.Quick)
	bubble(t, "hangs", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options("", PlanOptions{}).Gather
		o.Survivor = hanging{s}
		begin := time.Now()
		if e := gather(t, o); e.EngineError == "" || e.Leads || len(e.Tail) != 1 {
			t.Errorf("%+v", e)
		}
		if time.Since(begin) < 10*time.Second {
			t.Errorf("it may still write, and was given %v", time.Since(begin))
		}
	})
}

func TestGatherRefuses(t *testing.T) {
	wrong, err := unlock.GenerateKey()
	require.NoError(t, err)
	worker := fixture.Copy(t, fixture.Worker).Dir
	for name, c := range map[string]struct {
		change func(s *fakeSwarm, o *GatherOptions)
		want   error
	}{
		"no key":         {func(_ *fakeSwarm, o *GatherOptions) { o.Key = unlock.Key{} }, unlock.ErrLocked},
		"wrong key":      {func(_ *fakeSwarm, o *GatherOptions) { o.Key = wrong }, unlock.ErrWrongKey},
		"a worker":       {func(_ *fakeSwarm, o *GatherOptions) { o.Dir = worker }, raftlog.ErrWorkerDir},
		"no directory":   {func(_ *fakeSwarm, o *GatherOptions) { o.Dir += "x" }, raftlog.ErrNotSwarmDir},
		"no certificate": {func(s *fakeSwarm, _ *GatherOptions) { dropCertificate(s) }, snapshot.ErrIncomplete},
	} {
		bubble(t, name, func(t *testing.T) {
			s := newFakeSwarm(t, fixture.Autolock)
			o := s.options("", PlanOptions{}).Gather
			c.change(s, &o)
			if e, err := Gather(t.Context(), o); !errors.Is(err, c.want) || e != nil {
				t.Errorf("got %v, %v", e, err)
			}
		})
	}
}

func dropCertificate(s *fakeSwarm) {
	if err := os.Remove(filepath.Join(s.swarm.Dir, nodecert.CertFile)); err != nil {
		s.t.Fatal(err)
	}
}

// A manager that is killed right after it received a raft snapshot: dockerd panics on its
// log.
func TestGatherSeesThatTheCommitLags(t *testing.T) {
	for _, c := range swarmgen.Cases() {
		if c.Name != "commit-before-raft-snapshot" && c.Name != "received" {
			continue
		}
		t.Run(c.Name, func(t *testing.T) {
			s := &fakeSwarm{t: t, swarm: &fixture.Swarm{Dir: filepath.Join(t.TempDir(), "swarm")}, state: StateLocked}
			want := c.Build(t, s.swarm.Dir)
			e := gather(t, GatherOptions{Dir: s.swarm.Dir, Survivor: s, Prober: s})
			if lags := want.Commit < want.RaftSnapshot; e.CommitLags != lags || lags != (c.Name != "received") {
				t.Errorf("lags %v, commit %d, raft snapshot %d", e.CommitLags, want.Commit, want.RaftSnapshot)
			}
		})
	}
}

func TestDescribe(t *testing.T) {
	member := &raftlog.ConfChange{Op: raftlog.Remove, Member: raftlog.Member{RaftID: 0xabc}}
	for want, e := range map[string]raftlog.Entry{
		"empty":                           {},
		"remove member abc":               {ConfChange: member},
		"create secret a, remove service": {Actions: []raftlog.Action{{Op: raftlog.Create, Object: raftlog.Object{Kind: "secret", Name: "a"}}, {Op: raftlog.Remove, Object: raftlog.Object{Kind: "service"}}}},
	} {
		if got := describeEntry(e); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
