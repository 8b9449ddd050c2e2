package recover

import (
	"errors"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// In each case m1 has joined, and the join of m2 has failed.
func TestResumedRunTakesOrRefusesChanges(t *testing.T) {
	address := func(name string) func(*RunOptions, Daemon) {
		return func(o *RunOptions, _ Daemon) { o.Plan.Addresses = map[string]string{name: "10.99.0.50"} }
	}
	host := func(i int) func(*RunOptions, Daemon) {
		return func(o *RunOptions, d Daemon) {
			o.Gather.Managers[i].Host, o.Gather.Managers[i].Daemon = "ssh://spare", d
		}
	}
	for name, test := range map[string]struct {
		change      func(o *RunOptions, spare Daemon)
		joins, addr string
	}{
		"an address":                   {address("m2"), "m2", "10.99.0.50:2377"},
		"a host":                       {host(1), "spare", ""},
		"a login":                      {func(o *RunOptions, _ Daemon) { o.Gather.Managers[0].Host = "ssh://admin@m1" }, "m2", "10.99.0.12:2377"},
		"the address of a joined host": {change: address("m1")},
		"the address of no manager":    {change: address("m9")},
		"a joined host":                {change: host(0)},
		"the address of this host":     {change: func(o *RunOptions, _ Daemon) { o.Plan.Advertise = "10.99.0.50" }},
		"one more worker":              {change: func(o *RunOptions, d Daemon) { o.Gather.Workers = []NamedDaemon{{Name: "w1", Daemon: d}} }},
	} {
		bubble(t, name, func(t *testing.T) {
			s := newFakeSwarm(t, fixture.Autolock)
			s.others["spare"] = &fakeDaemon{swarm: s, name: "spare", state: StateInactive}
			s.hook = func(call string, _ bool) error {
				if call == "join m2" {
					return errors.New("could not connect to prospective new cluster member using its advertised address")
				}
				return nil
			}
			o := s.options(t.TempDir(), PlanOptions{})
			token := planned(t, o).Token
			j, err := Run(t.Context(), token, o)
			if err == nil || !strings.Contains(err.Error(), "m2 at port 2377/tcp of 10.99.0.12") || !j.IsUnfinished() || j.IsRunning() {
				t.Fatalf("the first run: %v", err)
			}
			s.hook = nil
			test.change(&o, s.others["spare"])
			j, err = Run(t.Context(), token, o)
			if test.joins == "" {
				if !errors.Is(err, ErrOptionsChanged) || s.count("join") != 1 {
					t.Errorf("got %v after %v", err, s.calls)
				}
				return
			}
			require.NoError(t, err)
			if d := s.others[test.joins]; d.state != StateActive || d.join.Advertise != test.addr || j.IsUnfinished() {
				t.Errorf("%s is %s at %q", d.name, d.state, d.join.Advertise)
			}
			_, err = Run(t.Context(), token, o)
			require.NoError(t, err)
		})
	}
}

func TestStepOfAnEarlierReleaseIsFound(t *testing.T) {
	h := MappedHost{NodeID: "id-m2", Name: "m2", Worker: true, Shares: &SharedHost{}}
	released := Step{StepReplaceWorker, h.NodeID, "give ssh://m1 the place of m2, and remove that node"}
	j := &Journal{Plan: Plan{Mapping: []MappedHost{h}, Steps: []Step{released}}}
	j.remap(0, h)
	if got := j.Plan.Steps[0]; got != h.replaceStep() {
		t.Errorf("got %+v", got)
	}
}
