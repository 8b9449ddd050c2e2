package recover

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestPiles(t *testing.T) {
	free := []string{"a", "b", "c"}
	on := func(tasks map[string]int) Service {
		return Service{ID: "id", Name: "web", Replicated: true, Tasks: tasks}
	}
	bound, global := on(map[string]int{"a": 6}), on(map[string]int{"a": 6})
	bound.Bound, global.Replicated = true, false
	for name, c := range map[string]struct {
		service Service
		want    string
	}{
		"all on one":            {on(map[string]int{"a": 6}), "the 6 tasks of service web run on 1 of 3 nodes"},
		"on two":                {on(map[string]int{"a": 2, "b": 2}), "the 4 tasks of service web run on 2 of 3 nodes"},
		"lopsided":              {on(map[string]int{"a": 4, "b": 1, "c": 1}), "the 6 tasks of service web run on 3 of 3 nodes"},
		"spread":                {on(map[string]int{"a": 2, "b": 2, "c": 1}), ""},
		"one task":              {on(map[string]int{"a": 1}), ""},
		"two tasks on one":      {on(map[string]int{"a": 2}), "the 2 tasks of service web run on 1 of 3 nodes"},
		"none":                  {on(nil), ""},
		"on a node that drains": {on(map[string]int{"gone": 2, "a": 1, "b": 1, "c": 1}), ""},
		"bound":                 {bound, ""},
		"global":                {global, ""},
	} {
		var got string
		for _, p := range findPiles([]Service{c.service}, free) {
			got += p.String()
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
	if piles := findPiles([]Service{on(map[string]int{"a": 9})}, nil); len(piles) > 0 {
		t.Errorf("without nodes: %v", piles)
	}
}

// Each service is updated once, the worst first, one after the other. A run that begins
// again finds the remaining ones.
func TestRebalance(t *testing.T) {
	bubble(t, "two of three", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		s.joined = []Node{{ID: "a", Free: true}, {ID: "b", Free: true}}
		s.services = []Service{
			{ID: "1", Name: "one", Replicated: true, Desired: 3, Tasks: map[string]int{"a": 3}, Ended: "completed"},
			{ID: "2", Name: "two", Replicated: true, Desired: 8, Tasks: map[string]int{"b": 8}},
			{ID: "3", Name: "three", Replicated: true, Desired: 2, Tasks: map[string]int{"a": 1, "b": 1}},
		}
		for range 2 {
			if err := r.verifier.rebalance(t.Context()); err != nil {
				t.Error(err)
			}
		}
		if got := strings.Join(s.calls, ","); got != "update 2,update 1" {
			t.Errorf("calls %s", got)
		}
	})
	bubble(t, "paused", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		s.joined, s.updateEnd = []Node{{ID: "a", Free: true}, {ID: "b", Free: true}}, "paused"
		s.services = []Service{{ID: "1", Name: "one", Replicated: true, Desired: 99, Tasks: map[string]int{"a": 3}}}
		var messages string
		r.o.Progress = func(text string) { messages = text }
		if err := r.verifier.rebalance(t.Context()); err != nil || !strings.Contains(messages, "service one ended in state paused") {
			t.Errorf("%v, reported %q", err, messages)
		}
	})
	bubble(t, "no task is left to update", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		s.services = []Service{{ID: "1", Name: "one"}}
		if err := r.verifier.awaitUpdate(t.Context(), Pile{ID: "1", Name: "one"}); err != nil {
			t.Error(err)
		}
	})
	bubble(t, "never converges", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		s.joined = []Node{{ID: "a", Free: true}, {ID: "b", Free: true}}
		s.services = []Service{{ID: "1", Name: "one", Replicated: true, Desired: 99, Tasks: map[string]int{"a": 3}}}
		if err := r.verifier.rebalance(t.Context()); !errors.Is(err, ErrTimeout) || !strings.Contains(err.Error(), "service one") {
			t.Errorf("got %v", err)
		}
	})
}

// Tasks that do not run are reported, but are not an error.
func TestVerifyReportsTasks(t *testing.T) {
	bubble(t, "short", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		s.services = []Service{{Name: "web", Desired: 4, Tasks: map[string]int{"a": 1, "b": 1}}, {Name: "db", Desired: 1, Tasks: map[string]int{"a": 1}}}
		var messages []string
		r.o.Progress = func(text string) { messages = append(messages, text) }
		begin := time.Now()
		if err := r.verifier.awaitTasks(t.Context()); err != nil {
			t.Error(err)
		}
		if !slices.Equal(messages, []string{"service web runs 2 of 4 tasks"}) {
			t.Errorf("reported %q", messages)
		}
		if took := time.Since(begin); took < convergeStallTimeout || took > convergeTimeout {
			t.Errorf("after %v", took)
		}
	})
}

func TestMissing(t *testing.T) {
	want := map[string]Versions{"secrets": {"a": 7, "b": 8}, "networks": {"n": 5}}
	for name, c := range map[string]struct {
		have map[string]Versions
		lost string
	}{
		"the same":     {want, ""},
		"newer":        {map[string]Versions{"secrets": {"a": 9, "b": 8, "c": 1}, "networks": {"n": 0}}, ""},
		"one is gone":  {map[string]Versions{"secrets": {"a": 7}, "networks": {"n": 0}}, "secret b"},
		"one is older": {map[string]Versions{"secrets": {"a": 6, "b": 8}, "networks": {"n": 0}}, "secret a (version 7 in the log, but 6 in the swarm)"},
		"nothing":      {nil, "network n, secret a, secret b"},
	} {
		if got := strings.Join(missingObjects(want, c.have), ", "); got != c.lost {
			t.Errorf("%s: %q, want %q", name, got, c.lost)
		}
	}
}

func TestReadPosition(t *testing.T) {
	s := fixture.Copy(t, fixture.Autolock)
	p, err := ReadPosition(s.Dir)
	require.NoError(t, err)
	c := newFakeSwarm(t, fixture.Autolock).verified().Contents
	if p.NodeID != c.NodeID || p.ClusterID != c.ClusterID || p.Term != c.Term || p.Index != c.Index || p.Commit != c.Commit || p.Addr != c.Address || p.Torn || p.Damage != "" {
		t.Errorf("%+v, want %+v", p, c)
	}
}
