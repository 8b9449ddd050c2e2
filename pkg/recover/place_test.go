package recover

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

func runScheduled(t *testing.T, o RunOptions) (*Journal, error) {
	t.Helper()
	return Run(t.Context(), planned(t, o).Token, o)
}

// wantProblem checks that a run has finished, and leaves one service to the operator.
func wantProblem(t *testing.T, j *Journal, err error, service string, texts ...string) {
	t.Helper()
	if !errors.Is(err, ErrServicesDown) {
		t.Fatalf("got %v, want %v", err, ErrServicesDown)
	}
	if j.Finished.IsZero() || len(j.Problems) != 1 || j.Problems[0].Service != service {
		t.Fatalf("finished at %v, problems %+v", j.Finished, j.Problems)
	}
	for _, text := range texts {
		if p := j.Problems[0]; !strings.Contains(p.Reason+" "+p.Remedy, text) {
			t.Errorf("%+v lacks %q", p, text)
		}
	}
}

func TestServiceReturnsToItsData(t *testing.T) {
	for _, home := range []string{"m3", "m1", "w1"} {
		for _, method := range []Method{ForceNewCluster, Rebuild} {
			bubble(t, fmt.Sprint(home, " ", method), func(t *testing.T) {
				s := newScheduledSwarm(t, home, nil)
				o := s.options(t, PlanOptions{Method: method})
				j, err := runScheduled(t, o)
				if err != nil || len(j.Problems) > 0 {
					t.Fatal(err)
				}
				s.f.want(t, "db", "on "+home)
				steps := s.f.steps
				if _, err := Run(t.Context(), j.Plan.Token, o); err != nil || s.f.steps != steps {
					t.Errorf("a second run made %d writes: %v", (s.f.steps-steps)/2, err)
				}
			})
		}
	}
}

func TestPlanListsWhatIsMissing(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*scheduledSwarm, *RunOptions)
		want    string
	}{
		"present":   {func(*scheduledSwarm, *RunOptions) {}, "present [volume pg on m1], missing []"},
		"new disk":  {func(s *scheduledSwarm, _ *RunOptions) { clear(s.f.volumes) }, "m1 lacks volume pg, present [], missing [volume pg on m1]"},
		"host down": {func(s *scheduledSwarm, o *RunOptions) { s.others["m1"].down, o.Plan.Fenced = true, []string{"m1"} }, "m1 may lack volume pg, present [], missing [volume pg on m1], checked on return"},
		"host lost": {func(_ *scheduledSwarm, o *RunOptions) {
			o.Gather.Managers, o.Plan.Fenced = o.Gather.Managers[1:], []string{"m1"}
		}, "present [], missing [volume pg on m1]"},
	} {
		bubble(t, name, func(t *testing.T) {
			s := newScheduledSwarm(t, "m1", nil)
			o := s.options(t, PlanOptions{})
			c.prepare(s, &o)
			p := planned(t, o)
			if got := describeGuard(p); got != c.want || p.Services.Running["id-db"] != 1 || s.f.steps > 0 {
				t.Errorf("got %q, want %q; running %v, %d writes", got, c.want, p.Services.Running, s.f.steps/2)
			}
			o.Gather.ProtectServices = false
			plain := planned(t, o)
			if p.Token == "" || plain.Token != p.Token || token(p) != token(plain) || plain.Services != nil {
				t.Errorf("the token is %q, and %q without the services", p.Token, plain.Token)
			}
			if others := slices.DeleteFunc(p.Steps, Step.isForServices); !reflect.DeepEqual(others, plain.Steps) {
				t.Errorf("the other steps are %v, want %v", others, plain.Steps)
			}
		})
	}
}

func TestPlanListsTheImageOfALostManager(t *testing.T) {
	bubble(t, "m1 does not return", func(t *testing.T) {
		s := newScheduledSwarm(t, "m1", func(s *api.Service, _ *api.Task, _ *api.Node) { s.Spec.Task.GetContainer().Image = "shop:local" })
		o := s.options(t, PlanOptions{Fenced: []string{"m1"}})
		o.Gather.Managers = o.Gather.Managers[1:]
		here := planned(t, o).Evidence.Hosts[0]
		if got := fmt.Sprint(here.Missing, here.Unchecked); !strings.Contains(got, "image shop:local (service db)") {
			t.Errorf("%s lacks %s", here.Name, got)
		}
	})
}

// describeGuard describes the only guard of a plan, and what the hosts lack for it.
func describeGuard(p *Plan) string {
	var words []string
	g := p.Services.Guards[0]
	for _, h := range p.Evidence.Hosts {
		for verb, list := range map[string][]workload.Requirement{"lacks": h.Missing, "may lack": h.Unchecked} {
			if r, ok := find.First(list, func(r workload.Requirement) bool { return r.Service == g.Service }); ok {
				words = append(words, fmt.Sprint(h.Name, " ", verb, " ", r.Data))
			}
		}
	}
	words = append(words, fmt.Sprintf("present %v, missing %v", g.Present, g.Missing))
	if slices.ContainsFunc(g.Missing, p.ChecksOnReturn) {
		words = append(words, "checked on return")
	}
	return strings.Join(words, ", ")
}

func TestDataThatArrivesLater(t *testing.T) {
	bubble(t, "between the plan and the run", func(t *testing.T) {
		s := newScheduledSwarm(t, "m1", nil)
		o := s.options(t, PlanOptions{})
		clear(s.f.volumes)
		p := planned(t, o)
		s.f.volumes["m1/pg"] = true
		_, err := Run(t.Context(), p.Token, o)
		require.NoError(t, err)
		s.f.want(t, "db", "on m1")
	})
	bubble(t, "during the run", func(t *testing.T) {
		s := newScheduledSwarm(t, "m1", nil)
		o := s.options(t, PlanOptions{})
		clear(s.f.volumes)
		o.Progress = func(string) { s.f.volumes["m1/pg"] = s.f.Services != nil }
		_, err := runScheduled(t, o)
		require.NoError(t, err)
		s.f.want(t, "db", "on m1")
	})
	bubble(t, "after the run", func(t *testing.T) {
		s := newScheduledSwarm(t, "m1", nil)
		o := s.options(t, PlanOptions{})
		clear(s.f.volumes)
		j, err := runScheduled(t, o)
		wantProblem(t, j, err, "db", "0 of 1", "volume pg on m1", "`swarmdr services release db`")
		j, err = Run(t.Context(), j.Plan.Token, o)
		wantProblem(t, j, err, "db")
		s.f.want(t, "db", "down, held")

		s.f.volumes["m1/pg"] = true
		require.NoError(t, Release(t.Context(), s, "db", ReleaseOptions{Wait: o.Wait}))
		s.f.want(t, "db", "on m1")
		_, err = Run(t.Context(), j.Plan.Token, o)
		require.NoError(t, err)
		if j, err := OpenJournal(o.StateDir); err != nil || len(j.Problems) > 0 {
			t.Errorf("the journal has %+v: %v", j, err)
		}
	})
}

func TestLastStepReportsServices(t *testing.T) {
	bubble(t, "an image is missing", func(t *testing.T) {
		s := newScheduledSwarm(t, "m3", nil)
		s.f.broken = map[string]bool{"web": true}
		j, err := runScheduled(t, s.options(t, PlanOptions{}))
		wantProblem(t, j, err, "web", "0 of 1", "No such image", "Load or build")
		s.f.want(t, "db", "on m3")
	})
	bubble(t, "the host is lost", func(t *testing.T) {
		s := newScheduledSwarm(t, "m1", nil)
		o := s.options(t, PlanOptions{})
		o.Gather.Managers, o.Plan.Fenced = o.Gather.Managers[1:], []string{"m1"}
		j, err := runScheduled(t, o)
		wantProblem(t, j, err, "db", "volume pg on m1", "release db --on NODE")
		s.f.want(t, "db", "down, held")
	})
	bubble(t, "a worker returns late", func(t *testing.T) {
		s := newScheduledSwarm(t, "w1", nil)
		o := s.options(t, PlanOptions{})
		s.workerUp = false
		j, err := runScheduled(t, o)
		wantProblem(t, j, err, "db", "no suitable node", "held")
		s.f.want(t, "db", "down, label on w1, held")
		s.workerUp = true
		_, err = Run(t.Context(), j.Plan.Token, o)
		require.NoError(t, err)
		s.f.want(t, "db", "on w1")
	})
	bubble(t, "an update is under way", func(t *testing.T) {
		s := newScheduledSwarm(t, "m3", func(db *api.Service, _ *api.Task, _ *api.Node) {
			db.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_UPDATING}
		})
		j, err := runScheduled(t, s.options(t, PlanOptions{}))
		wantProblem(t, j, err, "db", "An update")
		s.f.want(t, "db", "on m3, label on m3, held")
	})
}

func TestServicesAfterAFailedWrite(t *testing.T) {
	for step, done := 1, false; !done; step++ {
		done = true
		bubble(t, fmt.Sprint(step), func(t *testing.T) {
			s := newScheduledSwarm(t, "m1", nil)
			o := s.options(t, PlanOptions{})
			s.f.failAt = step
			j, err := runScheduled(t, o)
			if done = s.f.steps < step; !done {
				if !errors.Is(err, errInjected) || !j.Finished.IsZero() {
					t.Fatalf("finished at %v: %v", j.Finished, err)
				}
				_, err = Run(t.Context(), j.Plan.Token, o)
			}
			require.NoError(t, err)
			s.f.want(t, "db", "on m1")
		})
	}
}

// In a swarm with a quorum, services are held through the API, and only for the hosts that rejoin.
func TestHoldInAServingSwarm(t *testing.T) {
	for home, want := range map[string][]StepKind{"m2": {StepServices}, "m3": {StepHoldServices, StepFindData, StepServices}} {
		bubble(t, "data on "+home, func(t *testing.T) {
			f := schedulerWith(home, "m1", "m2", "m3")
			e, o := parseServing(t, "plan\nhere m1 leads\nmanager m3 inactive\n"+
				"node m1 manager reachable ready leader\nnode m2 manager reachable ready\nnode m3 manager unreachable down")
			plain, err := NewPlan(e, o)
			require.NoError(t, err)
			e.services = workload.New(f.Swarm)
			p, err := NewPlan(e, o)
			require.NoError(t, err)
			var got []StepKind
			for _, s := range p.Steps {
				if s.isForServices() {
					got = append(got, s.Kind)
				}
			}
			if !slices.Equal(got, want) || p.Token != plain.Token || token(p) != token(plain) {
				t.Fatalf("steps %v, token %s, and %s without the services", got, p.Token, plain.Token)
			}
			if home == "m2" {
				return
			}
			r := newFakeManagers(t).run("m1")
			r.journal.Plan.Services = p.Services
			r.o.Gather.Survivor = struct {
				Survivor
				fakeEditor
			}{r.o.Gather.Survivor, fakeEditor{f, "m1"}}
			for range 2 {
				require.NoError(t, r.placer.holdServices(t.Context()))
				f.want(t, "db", "on m3, label on m3, held")
			}
		})
	}
}

func TestInspectThisHost(t *testing.T) {
	root := t.TempDir()
	for _, dir := range []string{"volumes/empty/_data", "volumes/device/_data", "empty/lost+found", "empty/conf"} {
		require.NoError(t, os.MkdirAll(filepath.Join(root, dir), 0o700))
	}
	for _, file := range []string{"volumes/full/_data/base/rows", "volumes/device/opts.json", "full/base/rows"} {
		require.WriteFile(t, filepath.Join(root, file), "")
	}
	volume := func(name string) workload.Data { return workload.Data{Kind: workload.Volume, Source: name} }
	path := func(name string) workload.Data {
		return workload.Data{Kind: workload.Bind, Source: filepath.Join(root, name)}
	}
	for data, want := range map[workload.Data][2]presence{ // on the old disk, and on a new one
		volume("full"): {present, present}, volume("empty"): {present, absent}, volume("device"): {present, present}, volume("none"): {absent, absent},
		path("full"): {present, present}, path("empty"): {present, absent}, path("none"): {absent, absent},
		{Kind: workload.Image, Source: "app"}: {unknown, unknown},
	} {
		for i, newDisk := range []bool{false, true} {
			if got := (inspector{isEmptyDir: isEmptyDir, dataRoot: root, newDisk: newDisk}).check(t.Context(), data); got != want[i] {
				t.Errorf("%s, new disk %v: %d, want %d", data, newDisk, got, want[i])
			}
		}
	}
}

func TestDisconnectedWorkersWithTasksAreProblems(t *testing.T) {
	swarm := workload.Swarm{
		Nodes: []workload.Node{{ID: "busy"}, {ID: "global", Expected: true}, {ID: "idle"}, {ID: "back", Expected: true}},
		Tasks: []workload.Task{{NodeID: "busy", Desired: "running"}, {NodeID: "busy", Desired: "shutdown"}, {NodeID: "idle", Desired: "shutdown"}},
	}
	var nodes []string
	for _, p := range (&Plan{}).workerProblems(swarm, []string{"busy", "global", "idle"}) {
		nodes = append(nodes, p.Node)
	}
	if !slices.Equal(nodes, []string{"busy", "global"}) {
		t.Errorf("problems of %v", nodes)
	}
}

func TestPlaces(t *testing.T) {
	for name, c := range map[string]struct {
		host   Status
		shares *SharedHost
		want   string
	}{
		"a new host":                 {host: Status{Hostname: "new"}, want: "id-w1"},
		"a host that joined by hand": {host: Status{Hostname: "w1", NodeID: "id-new"}, want: "id-new"},
		"another worker":             {host: Status{Hostname: "w2", NodeID: "id-w2"}},
		"a shared host":              {host: Status{Hostname: "m1", NodeID: "id-m1"}, shares: &SharedHost{}},
	} {
		var p Plan
		p.Evidence.NewWorkers = []Manager{{Name: "w1", Host: "ssh://host", NodeID: "id-w1", Hostname: "w1", Status: c.host, Shares: c.shares}}
		p.Mapping = p.mapping()
		if got := p.places()["id-w1"]; got != c.want {
			t.Errorf("%s: the global tasks of w1 are expected on %q, want %q", name, got, c.want)
		}
	}
}
