package backup_test

import (
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestNewServiceWaitsForAnAgent(t *testing.T) {
	now := time.Now()
	old := now.Add(-health.QueueTimeout)
	for name, c := range map[string]struct {
		swarm    func(*workload.Swarm)
		report   func(*health.Report)
		isQueued bool
	}{
		"new service": {isQueued: true},
		"new policy": {isQueued: true, swarm: func(s *workload.Swarm) {
			s.Services[0].Created = old
			s.Policy.Created = now
		}},
		"updated, but never backed up": {swarm: func(s *workload.Swarm) {
			s.Services[0].Created = old
			s.Services[0].UpdateStarted = now
		}},
		"overdue":          {swarm: func(s *workload.Swarm) { s.Services[0].Created = old }},
		"wrong clock":      {swarm: func(s *workload.Swarm) { s.Services[0].Created = now.Add(time.Hour) }},
		"does not start":   {swarm: func(s *workload.Swarm) { s.Tasks[0].State = "starting" }},
		"failed attempt":   {swarm: func(s *workload.Swarm) { s.Policy.Runs.Failures = map[string]workload.Failure{"blog": {At: now}} }},
		"no agent":         {report: func(r *health.Report) { r.Schedules = nil }},
		"failing schedule": {report: func(r *health.Report) { r.Schedules[0].Failures = 1 }},
		"no quorum":        {report: func(r *health.Report) { r.Quorum.HasQuorum = false }},
		"store error":      {report: func(r *health.Report) { r.SnapshotsError = "timeout" }},
		"old observation":  {report: func(r *health.Report) { r.At = now.Add(health.QueueTimeout) }},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "n1")
			w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
			w.Deploy("blog", nil, volumetest.VolumeAt("blog", "/data"))
			w.State.Services[0].Created = now.Add(-5 * time.Minute)
			w.State.Policy.Created = old
			if c.swarm != nil {
				c.swarm(&w.State)
			}
			r := w.Report()
			r.At = now
			r.Quorum.HasQuorum = true
			r.Schedules = []health.Schedule{{Command: "volume backup", Every: time.Hour}}
			if c.report != nil {
				c.report(r)
			}
			isWarning := func(f quorum.Finding) bool {
				return f.Code == quorum.CodeNoDataBackup && f.Status == quorum.StatusWarning
			}
			if all := r.Problems(); len(all) == 0 || slices.ContainsFunc(all, isWarning) == c.isQueued {
				t.Errorf("the findings are %+v", all)
			}
			if v := r.Protection()[0]; v.State != health.Unprotected || !slices.ContainsFunc(r.ProblemsToNotify(), isWarning) {
				t.Errorf("%s, and the notifications get %+v", v, r.ProblemsToNotify())
			}
		})
	}
}
