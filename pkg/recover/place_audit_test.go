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
