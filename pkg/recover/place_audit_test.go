package recover

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestOpenMountIsAProblem(t *testing.T) {
	open := workload.AuditedMount{
		Placed: workload.Placed{Service: "db"}, Hostname: "m1", Data: workload.Data{Kind: workload.Volume, Source: "pg"},
		State: workload.MountOpen, Reason: "has no files", Remedy: "Restore it.",
	}
	for name, hasBackup := range map[string]bool{"after a restore": true, "with nothing to restore": false} {
		bubble(t, name, func(t *testing.T) {
			d, o := newDataCase(t)
			if !hasBackup {
				d.name = ""
				d.s.f.volumes["m1/pg"] = true
			}
			d.audit.Mounts = []workload.AuditedMount{open}
			j, err := runScheduled(t, o)
			wantProblem(t, j, err, "db", "Its volume pg on m1 is not verified. It has no files.", "Restore it.")
			j, err = Run(t.Context(), j.Plan.Token, o)
			wantProblem(t, j, err, "db", "not verified")

			d.audit.Mounts[0].State = workload.MountAccepted
			j, err = Run(t.Context(), j.Plan.Token, o)
			require.NoError(t, err)
			if len(j.Audit.Mounts) != 1 {
				t.Errorf("the journal has the audit %+v", j.Audit)
			}
		})
	}
}

func TestFailedAuditIsAProblem(t *testing.T) {
	bubble(t, "until the run is repeated", func(t *testing.T) {
		d, o := newDataCase(t)
		d.auditErr = errDown
		j, err := runScheduled(t, o)
		wantProblem(t, j, err, "", "not verified", errDown.Error())
		d.auditErr = nil
		_, err = Run(t.Context(), j.Plan.Token, o)
		require.NoError(t, err)
	})
}

func TestReleasedServiceThatWasDown(t *testing.T) {
	guard := workload.Guard{ServiceID: "db", Hold: workload.Hold{NodeLabel: workload.DataLabelPrefix + "db"}}
	released := workload.Service{ID: "db", Name: "db"}
	held := released
	guard.Apply(&held)
	for name, c := range map[string]struct {
		plan       ServicePlan
		now        workload.Service
		isExpected bool
	}{
		"released":  {ServicePlan{}, released, false},
		"held":      {ServicePlan{}, held, true},
		"it was up": {ServicePlan{Running: map[string]int{"db": 1}}, released, true},
		"restored":  {ServicePlan{Restores: []DataBackup{{Service: "db"}}}, released, true},
	} {
		c.plan.Guards = []workload.Guard{guard}
		p := &Plan{Services: &c.plan}
		if got := p.withoutGivenUp(p.expectedTasks(), []workload.Service{c.now}); (got["db"] > 0) != c.isExpected {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
