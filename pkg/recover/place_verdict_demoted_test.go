package recover

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestAbsentDemotedNodeIsOneProblem(t *testing.T) {
	bubble(t, "until it is back", func(t *testing.T) {
		s := newScheduledSwarm(t, "w1", nil)
		s.workerUp = false
		o := s.options(t, PlanOptions{})
		j, err := runScheduled(t, o)
		wantProblem(t, j, err, "db")
		j.Plan.Evidence.Demoted = []Worker{{NodeID: "id-w1", Hostname: "w1"}}
		require.NoError(t, j.save())

		j, err = Run(t.Context(), j.Plan.Token, o)
		wantProblem(t, j, err, "", "tasks of db", "swarmdr key unlock")
		s.f.want(t, "db", "down, label on w1, held")

		s.workerUp = true
		_, err = Run(t.Context(), j.Plan.Token, o)
		require.NoError(t, err)
		s.f.want(t, "db", "on w1")
	})
}

func TestAbsentDemotedNodeHidesNoOtherProblem(t *testing.T) {
	model := workload.New(workload.Swarm{
		Nodes: []workload.Node{
			{ID: "m1", Availability: workload.Active, Ready: true},
			{ID: "m2", Availability: workload.Active},
			{ID: "w1", Availability: workload.Active},
		},
		Services: []workload.Service{
			{ID: "rejected", Name: "rejected", Replicas: 1},
			{ID: "pinned", Name: "pinned", Replicas: 1, Constraints: []string{"node.id==w1"}},
		},
		Tasks: []workload.Task{
			{ServiceID: "rejected", Slot: 1, NodeID: "m1", Desired: "running", State: "rejected"},
			{ServiceID: "pinned", Slot: 1, Desired: "running", State: "pending"},
		},
	})
	o := outcome{
		plan:  &Plan{Evidence: Evidence{Demoted: []Worker{{NodeID: "m2"}}}},
		model: model,
		short: model.Shortfalls(map[string]int{"rejected": 1, "pinned": 1}),
	}
	if problems, rest := o.absentDemoted(); len(problems) > 0 || len(rest) != 2 {
		t.Errorf("got %+v and %+v", problems, rest)
	}
}
