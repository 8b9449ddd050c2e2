package recover

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// fakeData has one backup of the service db, whose node is the home of a scheduledSwarm.
type fakeData struct {
	s        *scheduledSwarm
	name     string
	failure  string
	restores int
	// movedFrom is a host name.
	movedFrom string
	// err fails the restore as a whole.
	err error
	// These are the results of Audit.
	audit    workload.Audit
	auditErr error
}

func (d *fakeData) Choose(_ context.Context, _ *Evidence, m *workload.Model) ([]DataBackup, error) {
	s, _ := find.First(m.DataServices(), func(s workload.DataService) bool { return s.Name == "db" })
	old, _ := find.First(m.Nodes(), func(n workload.Node) bool { return n.Hostname == d.movedFrom })
	return []DataBackup{{Service: "db", NodeID: s.Homes[0].NodeID, Name: d.name, MovedFrom: old.ID}}, nil
}

func (d *fakeData) RecordedHomes() map[string][]workload.Home { return nil }

func (d *fakeData) Audit(context.Context, *Journal) (workload.Audit, error) {
	return d.audit, d.auditErr
}

func (d *fakeData) Restore(ctx context.Context, p *Plan, nodeIDs map[string]string) ([]Problem, error) {
	d.restores++
	if d.err != nil {
		return nil, d.err
	}
	if d.failure != "" {
		return []Problem{{Service: "db", Reason: d.failure}}, nil
	}
	if p.Services.Restores[0].Kept != "" {
		return nil, nil
	}
	if d.s.f.volumes["m1/pg"] {
		return []Problem{{Service: "db", Reason: "The volume is not empty."}}, nil
	}
	d.s.f.volumes["m1/pg"] = true
	p.Services.Restores[0].Restored = true
	return nil, d.s.EditNodeLabels(ctx, nodeIDs[p.Services.Restores[0].NodeID], func(labels map[string]string) {
		labels[p.Services.Guards[0].NodeLabel] = workload.DataLabelValue
	})
}

func newDataCase(t *testing.T) (*fakeData, RunOptions) {
	d := &fakeData{s: newScheduledSwarm(t, "m1", nil), name: "first"}
	o := d.s.options(t, PlanOptions{})
	o.Gather.Data = d
	clear(d.s.f.volumes)
	return d, o
}

func TestDataIsAStepOfThePlan(t *testing.T) {
	bubble(t, "the token covers the backup", func(t *testing.T) {
		d, o := newDataCase(t)
		p := planned(t, o)
		d.name = "second"
		if _, err := Run(t.Context(), p.Token, o); !errors.Is(err, ErrEvidenceChanged) || d.restores > 0 {
			t.Errorf("got %v after %d restores", err, d.restores)
		}
	})
	bubble(t, "files that appear during the run do not start the service", func(t *testing.T) {
		d, o := newDataCase(t)
		d.failure = "The volume is not empty."
		refresh := d.s.f.refresh
		d.s.f.refresh = func() error {
			d.s.f.volumes["m1/pg"] = true
			return refresh()
		}
		j, err := runScheduled(t, o)
		wantProblem(t, j, err, "db", d.failure)
		d.s.f.want(t, "db", "down, held")
	})
	bubble(t, "a service has left its data on a lost node", func(t *testing.T) {
		d, o := newDataCase(t)
		d.s.f.volumes["m1/pg"] = true
		other, _ := find.First(planned(t, o).Mapping, func(h MappedHost) bool { return !h.IsHere() && h.Name != "m1" })
		d.movedFrom = other.Name
		d.failure = "It runs without its data."
		j, err := runScheduled(t, o)
		wantProblem(t, j, err, "db", d.failure)
		if s := j.Plan.Services; len(s.Moved) != 1 || len(s.Restores) > 0 {
			t.Errorf("got the plan %+v", s)
		}
	})
	bubble(t, "a failed restore is repeated, and a finished one is not", func(t *testing.T) {
		d, o := newDataCase(t)
		d.failure = "The store is unreachable."
		j, err := runScheduled(t, o)
		wantProblem(t, j, err, "db", d.failure)
		d.s.f.want(t, "db", "down, held")
		d.failure = ""
		for range 2 {
			j, err = Run(t.Context(), j.Plan.Token, o)
			require.NoError(t, err)
		}
		d.s.f.want(t, "db", "on m1")
		if d.restores != 2 || len(j.Problems) > 0 {
			t.Errorf("%d restores, and the problems %+v", d.restores, j.Problems)
		}
	})
}

func TestSetUpOfAnotherHostIsRepeated(t *testing.T) {
	bubble(t, "after a failure", func(t *testing.T) {
		s := newScheduledSwarm(t, "m1", nil)
		o, failure := s.options(t, PlanOptions{SetUp: func(MappedHost) bool { return true }}), errDown
		var done []string
		o.SetUp = func(_ context.Context, _ *Journal, h MappedHost) error {
			if h.Name == "m1" && failure != nil {
				return failure
			}
			done = append(done, h.Name)
			return nil
		}
		j, err := runScheduled(t, o)
		if !errors.Is(err, ErrServicesDown) || len(j.Problems) != 1 || j.Problems[0].Step != StepSetUp || len(done) != 2 {
			t.Fatalf("got %v with %+v after the setup of %v", err, j.Problems, done)
		}
		failure = nil
		_, err = Run(t.Context(), j.Plan.Token, o)
		if err != nil || !slices.Contains(done, "m1") {
			t.Errorf("got %v after the setup of %v", err, done)
		}
	})
}

func TestFailedSetUpCanBeGivenUp(t *testing.T) {
	bubble(t, "with --no-setup", func(t *testing.T) {
		o := newScheduledSwarm(t, "m1", nil).options(t, PlanOptions{SetUp: func(MappedHost) bool { return true }})
		o.SetUp = func(_ context.Context, _ *Journal, h MappedHost) error {
			return map[string]error{"m1": errDown}[h.Name]
		}
		j, err := runScheduled(t, o)
		if !errors.Is(err, ErrServicesDown) {
			t.Fatalf("got %v", err)
		}
		o.Plan.SetUp = nil
		if j, err = Run(t.Context(), j.Plan.Token, o); err != nil || j.IsUnfinished() {
			t.Errorf("got %v with %+v", err, j.Problems)
		}
	})
}

func TestWhichManagerANewHostBecomes(t *testing.T) {
	for _, test := range []struct {
		name, as string
		named    []string
		want     string
		err      error
	}{
		{name: "the option", as: "m1", want: "m1"},
		{name: "the only one left", named: []string{"m2", "m3"}, want: "m1"},
		{name: "the snapshot's manager", named: []string{"m2"}, want: "m3"},
		{name: "an unknown name", as: "m9", err: ErrUnknownManager},
		{name: "a name that another host has", as: "m2", named: []string{"m2"}, err: ErrUnknownManager},
	} {
		bubble(t, test.name, func(t *testing.T) {
			c := newHostCase(t, false)
			c.at(addrOfNew)
			c.o.Gather.Snapshot.As, c.o.Gather.Snapshot.Infer = test.as, true
			for _, name := range test.named {
				c.name(name)
			}
			if test.err != nil {
				if _, err := Gather(t.Context(), c.o.Gather); !errors.Is(err, test.err) {
					t.Errorf("got %v, want %v", err, test.err)
				}
			} else if self := planned(t, c.o).Mapping[0]; self.NodeID != c.ids[test.want] || !self.IsHere() {
				t.Errorf("this host is %+v, want %s", self, test.want)
			}
		})
	}
}

func TestAmbiguousHostIsRefused(t *testing.T) {
	bubble(t, "data on another manager", func(t *testing.T) {
		s := newScheduledSwarm(t, "m1", nil)
		_, source := s.lose(t)
		source.Infer = true
		o := s.lostOptions(t.TempDir(), source, PlanOptions{})
		o.Gather.Managers, o.Gather.Snapshot.Addrs = nil, []netip.Addr{netip.MustParseAddr(addrOfNew)}
		if _, err := Gather(t.Context(), o.Gather); !errors.Is(err, ErrAmbiguousHost) {
			t.Errorf("got %v", err)
		}
	})
}
