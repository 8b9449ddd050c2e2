package health

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
)

func TestNextStepFollowsTheCause(t *testing.T) {
	warning := func(code, subject string) quorum.Finding {
		return quorum.Finding{Code: code, Status: quorum.StatusWarning, Subject: subject, Runbook: quorum.TraitsOf(code).Runbook}
	}
	worker := warning(quorum.CodeDataNode, "w1")
	worker.Runbook = "worker-lost"
	stale := quorum.Finding{Code: quorum.CodeBackup, Status: quorum.StatusCritical}
	r := &Report{Quorum: Quorum{Voters: 3, Reachable: 2, Managers: []Member{{Hostname: "m2", Reach: "unreachable"}}}}
	for name, c := range map[string]struct {
		root    quorum.Finding
		others  []quorum.Finding
		effects int
	}{
		"dead manager":   {warning(quorum.CodeUnreachable, ""), []quorum.Finding{warning(quorum.CodeDataNode, "m2"), warning(quorum.CodeAgent, "m3")}, 1},
		"locked manager": {warning(quorum.CodeLocked, "m2"), []quorum.Finding{warning(quorum.CodeNoMargin, ""), warning(quorum.CodeUnreachable, "")}, 2},
		"lost worker":    {worker, []quorum.Finding{warning(quorum.CodeRestic, "m1"), warning(quorum.CodeSchedule, "")}, 0},
		"absent store":   {warning(quorum.CodeStore, ""), []quorum.Finding{stale, warning(quorum.CodeDataFailed, "db"), worker}, 2},
	} {
		all := append(c.others, c.root)
		for range 2 {
			got := r.Incidents(all)[0]
			if got.Code != c.root.Code || got.Runbook != c.root.Runbook || len(got.Effects) != c.effects || got.Status != quorum.WorstFirst(all)[0].Status {
				t.Errorf("%s: the first incident is %+v", name, got)
			}
			slices.Reverse(all)
		}
	}
}

// These warnings take under a second if the time grows with their square, and ten minutes with their cube.
func TestThousandsOfIncidents(t *testing.T) {
	var found quorum.Findings
	for i := range 3000 {
		found.Add(quorum.StatusWarning, quorum.CodeNoDataBackup, fmt.Sprint("app", i), "it has no backup")
	}
	incidents := make(chan []Incident, 1)
	go func() { incidents <- new(Report).Incidents(found) }()
	select {
	case all := <-incidents:
		if len(all) != len(found) {
			t.Errorf("got %d incidents", len(all))
		}
	case <-time.After(time.Minute):
		t.Error("the warnings are not grouped after a minute")
	}
}

func TestFaultOfAStoppedWorker(t *testing.T) {
	for code, want := range map[string]int{"config-invalid": 1, "engine-stopped": 0} {
		health := &cause.NodeHealth{Causes: []cause.Cause{{Code: code, Status: quorum.StatusCritical}}}
		health.Dockerd = reach.DockerdDown
		a := &assessment{DataBackups: &DataBackups{}}
		a.findWorkerFaults(NodeReport{Health: health})
		if len(a.Findings) != want {
			t.Errorf("%s: got the findings %+v", code, a.Findings)
		}
	}
}

func TestLowDiskHidesNoOtherTrouble(t *testing.T) {
	low := quorum.Condition{DiskSize: 1e10, DiskFree: 1e8}
	r := &Report{Data: &DataBackups{Workers: map[string]*quorum.Condition{"w1": &low}}}
	r.Data.Services = []DataBackup{{Service: "db", Hostname: "w1"}}
	for code, subject := range map[string]string{quorum.CodeDataSuspect: "db", quorum.CodeDataStale: "db", quorum.CodeDataNode: "w1"} {
		found := quorum.FindLowDisk("w1", low)
		found.Add(quorum.StatusWarning, code, subject, "another trouble")
		if got := r.Incidents(found); len(got) != 2 {
			t.Errorf("%s: got %+v", code, got)
		}
	}
}
