package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// outage is a database on the worker w1 whose task has been pending for a minute. Swarm has forgotten where it ran.
type outage struct {
	workload.Swarm
	backups []*volumes.Backup
	report  NodeReport
}

func newOutage() *outage {
	now := time.Now()
	data := workload.Data{Kind: workload.Volume, Source: "pg"}
	o := &outage{Swarm: workload.Swarm{
		Read:   now,
		Policy: workload.Policy{Volumes: workload.AllData},
		Nodes:  []workload.Node{{ID: "n1", Hostname: "w1", Ready: true, Availability: workload.Active}},
		Services: []workload.Service{{
			ID: "db", Name: "db", Replicas: 1, Constraints: []string{"node.labels.db==yes"},
			Mounts: []workload.Mount{{Type: workload.Volume, Source: "pg", Target: "/pg"}},
		}},
		Tasks: []workload.Task{{ID: "t", ServiceID: "db", Slot: 1, State: "pending", Desired: "running", Created: now.Add(-time.Minute)}},
	}}
	b := &volumes.Backup{Service: "db", NodeID: "n1", Hostname: "w1", Started: now.Add(-time.Hour), Method: workload.Live, ByPolicy: true}
	b.Parts = []volumes.Part{{Data: data, Snapshot: "id", Target: "/pg"}}
	o.backups = []*volumes.Backup{b}
	return o
}

// incidents returns those about the outage and the worker.
func (o *outage) incidents() []Incident {
	x := inventory.New(workload.New(o.Swarm), o.backups)
	r := &Report{Data: &DataBackups{At: o.Read}}
	r.Data.Services = append(r.Data.Services, x.Assess()...)
	o.report.Node = o.Nodes[0]
	(&assessment{r.Data, x, o.Policy, []NodeReport{o.report}}).run()
	return r.Incidents(slices.DeleteFunc(r.Data.Findings, func(f quorum.Finding) bool { return IsHealedByBackup(f.Code) }))
}

func (o *outage) stopWorker(health *cause.NodeHealth) {
	o.Nodes[0].Ready = false
	o.report = NodeReport{inventory.NodeReport{Err: errNoAPI, AgentRuns: true}, health}
}

func TestOneIncidentForAnOutage(t *testing.T) {
	withDisk := func(free int64) *cause.NodeHealth {
		return &cause.NodeHealth{Condition: quorum.Condition{DataRoot: "/var/lib/docker", DiskSize: 1e10, DiskFree: free}}
	}
	stopped := &cause.NodeHealth{Causes: []cause.Cause{{Code: "engine-stopped", Status: quorum.StatusCritical}}}
	stopped.Dockerd = reach.DockerdDown
	deadDisk := &cause.NodeHealth{Causes: []cause.Cause{{Code: cause.CodeDiskFailed, Status: quorum.StatusCritical}}}
	deadDisk.DiskError = "input/output error"

	for name, c := range map[string]struct {
		change      func(*outage)
		codes, text string
	}{
		"lost label":      {func(*outage) {}, "service-down", "`docker node update --label-add db=yes w1`"},
		"no backup":       {func(o *outage) { o.backups = nil }, "", ""},
		"installed again": {func(o *outage) { o.Nodes[0].ID = "n2" }, "service-down", "has left the swarm"},
		"stopped dockerd": {func(o *outage) { o.stopWorker(stopped) }, "data-node-unreachable", "how to start dockerd"},
		"new leader": {func(o *outage) {
			o.stopWorker(&cause.NodeHealth{Condition: quorum.Condition{Dockerd: reach.DockerdUp}})
			o.Nodes[0].IsAwaited = true
		}, "", ""},
		"earlier agent": {func(o *outage) { o.stopWorker(nil) }, "data-node-unreachable", "takes no part"},
		"dead disk":     {func(o *outage) { o.stopWorker(deadDisk) }, "engine-fault", "recover plan"},
		"full disk":     {func(o *outage) { o.report.Health = withDisk(0) }, "disk-low", "left for /var/lib/docker"},
		"full disk, diagnosed": {func(o *outage) {
			o.report.Health = withDisk(0)
			o.report.Health.Causes = []cause.Cause{{Code: "disk-full", Runbook: "disk-full"}}
		}, "disk-low", ""},
		"low disk": {func(o *outage) { o.report.Health = withDisk(5e8) }, "service-down disk-low", ""},
	} {
		o := newOutage()
		c.change(o)
		var codes, texts []string
		for _, one := range o.incidents() {
			codes = append(codes, one.Code)
			texts = append(texts, one.Text)
		}
		if strings.Join(codes, " ") != c.codes || !strings.Contains(strings.Join(texts, " "), c.text) {
			t.Errorf("%s: got %q and %q, want %q with %q", name, codes, texts, c.codes, c.text)
		}
	}
}

func TestServerThatWasStopped(t *testing.T) {
	for _, stopped := range [][]string{nil, {"t"}} {
		o := newOutage()
		o.Services[0].OneShot = true
		o.Services[0].Constraints = nil
		ended := o.Read.Add(-time.Minute)
		o.Tasks = []workload.Task{{ID: "t", ServiceID: "db", NodeID: "n1", Slot: 1, State: "complete", Desired: "shutdown", Created: ended.Add(-time.Hour), Changed: ended}}
		o.report.Stopped = stopped
		if got := o.incidents(); len(got) != len(stopped) {
			t.Errorf("with the stopped tasks %q, the incidents are %+v", stopped, got)
		}
	}
}
