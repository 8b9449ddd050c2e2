package recover

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// heldBefore adds the hold of an earlier recovery that found the data on the node.
func heldBefore(db *api.Service, _ *api.Task, home *api.Node) {
	var s workload.Service
	label := workload.DataLabelPrefix + db.ID
	workload.Guard{Hold: workload.Hold{NodeLabel: label}}.Apply(&s)
	db.Spec.Annotations.Labels, db.Spec.Task.Placement = s.Labels, &api.Placement{Constraints: s.Constraints}
	home.Spec.Annotations.Labels = map[string]string{label: workload.DataLabelValue}
}

func TestSecondRecoveryOfAHeldService(t *testing.T) {
	bubble(t, "its data is there", func(t *testing.T) {
		s := newScheduledSwarm(t, "m1", heldBefore)
		if _, err := runScheduled(t, s.options(t, PlanOptions{})); err != nil {
			t.Error(err)
		}
		s.f.want(t, "db", "on m1")
	})
	bubble(t, "its host has a new disk", func(t *testing.T) {
		s := newScheduledSwarm(t, "m1", heldBefore)
		clear(s.f.volumes)
		j, err := runScheduled(t, s.options(t, PlanOptions{}))
		s.f.want(t, "db", "down, held")
		wantProblem(t, j, err, "db", "volume pg on m1")
	})
	bubble(t, "it still waits for a worker", func(t *testing.T) {
		s := newScheduledSwarm(t, "w1", func(db *api.Service, task *api.Task, home *api.Node) {
			heldBefore(db, task, home)
			task.NodeID, task.Status.State = "", api.TaskStatePending
		})
		s.workerUp = false
		j, err := runScheduled(t, s.options(t, PlanOptions{}))
		s.f.want(t, "db", "down, label on w1, held")
		wantProblem(t, j, err, "db")
	})
}

func TestDeploymentEndsAHold(t *testing.T) {
	bubble(t, "before the run is repeated", func(t *testing.T) {
		s := newScheduledSwarm(t, "m1", nil)
		clear(s.f.volumes)
		o := s.options(t, PlanOptions{})
		j, err := runScheduled(t, o)
		wantProblem(t, j, err, "db", "volume pg on m1")
		token := j.Plan.Token
		require.NoError(t, s.EditService(t.Context(), "id-db", func(db *workload.Service) { db.Labels, db.Constraints = nil, nil }))
		j, err = Run(t.Context(), token, o)
		wantProblem(t, j, err, "db", "ended its hold while it waited for volume pg on m1")
		require.NoError(t, Release(t.Context(), s.fakeEditor, "db", ReleaseOptions{Force: true}))
		_, err = Run(t.Context(), token, o)
		require.NoError(t, err)
	})
	for want, node := range []string{"id-m2", "id-m1"} {
		f := heldForM2("m2")
		held := *f.service("db")
		f.Nodes[1].Labels = map[string]string{workload.DataLabelPrefix + "id-db": workload.DataLabelValue}
		f.Tasks[0].NodeID, f.Tasks[0].State, f.service("db").Labels, f.service("db").Constraints = node, "running", nil, nil
		f.service("db").NoteEndedHold(held)
		require.NoError(t, removeUnusedLabels(t.Context(), fakeEditor{f, "m1"}))
		if got := workload.New(f.Swarm).EndedHolds(); len(got) != want {
			t.Errorf("the data is on m2 and the task on %s: got %+v", node, got)
		}
	}
}

func TestMountNamedAfterARenamedHost(t *testing.T) {
	bubble(t, "the old volume is there", func(t *testing.T) {
		s := newScheduledSwarm(t, "m3", func(db *api.Service, _ *api.Task, home *api.Node) {
			db.Spec.Task.GetContainer().Mounts[0].Source, home.Description.Hostname = "pg-{{.Node.Hostname}}", "old"
		})
		s.f.volumes["m3/pg-old"] = true
		j, err := runScheduled(t, s.options(t, PlanOptions{}))
		wantProblem(t, j, err, "db", "waits for its data: volume pg-m3 on m3")
	})
}

func TestServiceThatWasStartingStaysHeld(t *testing.T) {
	bubble(t, "while its worker is down", func(t *testing.T) {
		s := newScheduledSwarm(t, "w1", func(_ *api.Service, task *api.Task, _ *api.Node) { task.Status.State = api.TaskStateStarting })
		s.workerUp = false
		j, err := runScheduled(t, s.options(t, PlanOptions{}))
		s.f.want(t, "db", "down, label on w1, held")
		wantProblem(t, j, err, "db")
	})
}

func TestServicesAreNotJudgedByAnOldList(t *testing.T) {
	bubble(t, "the leader is lost", func(t *testing.T) {
		f, reads := schedulerWith("m1", "m1"), 0
		_, _, err := awaitServices(t.Context(), nil, serviceWait{timeout: time.Minute, skipsBlocked: true}, map[string]int{"id-db": 1}, func(context.Context) (workload.Swarm, error) {
			reads++
			if reads > 1 {
				return workload.Swarm{}, errDown
			}
			return f.Swarm, nil
		})
		if !errors.Is(err, errDown) {
			t.Errorf("got %v", err)
		}
	})
}

// The update never ends here, as with a long monitor period.
func TestMonitorPeriodOfAnUpdateIsNotAwaited(t *testing.T) {
	for name, isReplaced := range map[string]bool{"the task is new": true, "the task is older than the update": false} {
		bubble(t, name, func(t *testing.T) {
			f, begin := heldForM2("m2"), time.Now()
			f.service("db").Updating, f.service("db").UpdateStarted = true, begin
			f.Tasks = []workload.Task{{ID: "t", ServiceID: "id-db", Slot: 1, NodeID: f.Nodes[1].ID, State: "running", Desired: "running"}}
			if isReplaced {
				f.Tasks[0].Created = begin
			}
			_, short, err := awaitServices(t.Context(), nil, serviceWait{timeout: time.Minute, skipsBlocked: true}, map[string]int{"id-db": 1}, func(context.Context) (workload.Swarm, error) {
				return f.Swarm, nil
			})
			took := time.Since(begin)
			if err != nil || (len(short) == 0) != isReplaced || took < monitoredPeriod || isReplaced && took > monitoredPeriod+time.Second {
				t.Errorf("after %v: %+v, %v", took, short, err)
			}
		})
	}
}

func TestLabelStaysWhileAConstraintNeedsIt(t *testing.T) {
	f := heldForM2("m2")
	f.Nodes[1].Labels = map[string]string{workload.DataLabelPrefix + "id-db": workload.DataLabelValue}
	delete(f.service("db").Labels, workload.HeldLabel)
	if err := removeUnusedLabels(t.Context(), fakeEditor{f, "m1"}); err != nil || len(f.violations) > 0 {
		t.Errorf("%v, %v", f.violations, err)
	}
}

func TestReleaseDoesNotGuess(t *testing.T) {
	bubble(t, "the volume cannot be looked up", func(t *testing.T) {
		f := heldForM2()
		f.hasErr = errDown
		if err := Release(t.Context(), fakeEditor{f, "m2"}, "db", ReleaseOptions{Self: "id-m2", Wait: time.Minute}); err == nil {
			t.Error("it was released")
		}
		f.want(t, "db", "down, held")
	})
}
