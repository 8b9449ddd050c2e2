package notify

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
)

func fault(host, runbook string) quorum.Finding {
	return quorum.Finding{Code: quorum.CodeCause, Status: quorum.StatusWarning, Subject: host, Text: runbook, Runbook: runbook}
}

func TestOneAlarmForAFault(t *testing.T) {
	symptom := func(code string, status quorum.Status) quorum.Finding {
		return quorum.Finding{Code: code, Status: status, Subject: "m2", Text: code}
	}
	report := func(found ...quorum.Finding) *health.Report { return withM2("reachable", found...) }
	noSpace := symptom(quorum.CodeDisk, quorum.StatusCritical)
	full := fault("m2", "disk-full")
	want := func(name string, got []string, titles ...string) {
		if !slices.Equal(got, titles) {
			t.Errorf("%s: got %q, want %q", name, got, titles)
		}
	}
	const alarm, end = "critical: disk-low", "resolved: the disk of m2 has free space again"
	want("full disk", titlesOf(report(noSpace, full), report()), alarm, end)
	want("dockerd stays down", titlesOf(report(noSpace, full), report(full)), alarm, end, "warning: disk-full")
	want("no inodes", titlesOf(report(full)), "warning: disk-full")
	want("second fault", titlesOf(report(noSpace, full, fault("m2", "torn-wal"))), alarm, "warning: torn-wal")
	want("second host", titlesOf(report(noSpace, fault("m1", "disk-full"))), alarm, "warning: disk-full")
	want("certificate", titlesOf(report(symptom(quorum.CodeCertificate, quorum.StatusCritical), fault("m2", "certificates-expired"))), "critical: certificate-ends")
	want("address", titlesOf(report(symptom(quorum.CodeDynamic, quorum.StatusWarning), fault("m2", "new-addresses"))), "warning: new-addresses")
}

func TestOutageAlarmNamesItsCause(t *testing.T) {
	for reachOfM2, want := range map[string]int{"": 1, "unreachable": 2} {
		r := withM2(reachOfM2, quorum.Finding{Code: quorum.CodeLost, Status: quorum.StatusCritical})
		r.Quorum.Managers[0].Reach = "unreachable"
		r.Local.Causes = []quorum.Finding{fault("m1", "engine-down")}
		if got := alarmsOf(t, r, time.Hour); strings.Count(got, "Reported by") != want || !strings.Contains(got, "engine-down") {
			t.Errorf("want %d alarms, and the fault:\n%s", want, got)
		}
	}
}

// Unlike TestMonthsOff, this test waits beyond the delay of the warnings.
func TestOneAlarmAfterMonthsOff(t *testing.T) {
	for runbook, want := range map[string]string{"certificates-expired": "critical: it has expired\n", "locked-after-reboot": "\nm1 is locked\n"} {
		var found, causes quorum.Findings
		found.Add(quorum.StatusCritical, quorum.CodeDrill, "", "the last good drill is 120 days old")
		found.Add(quorum.StatusCritical, quorum.CodeLost, "", "no quorum")
		found.Add(quorum.StatusCritical, quorum.CodeBackup, "", "the last good backup is 120 days old")
		found.Add(quorum.StatusWarning, quorum.CodeLocked, "m1", "m1 is locked")
		if runbook == "certificates-expired" {
			found.Add(quorum.StatusCritical, quorum.CodeCertificate, "m1", "it has expired")
			causes = append(causes, fault("m1", runbook))
		}
		r := withM2("unreachable", found...)
		r.Quorum.Managers[0].Reach = "unreachable"
		r.Local.Causes = causes
		r.Schedules = []health.Schedule{{Name: "hot", Missed: 11520}, {Name: "verify", Missed: 120}}

		got := alarmsOf(t, r, 12*time.Hour)
		if strings.Count(got, "Reported by") != 1 {
			t.Errorf("want one alarm:\n%s", got)
		}
		if !strings.Contains(got, want) || !strings.Contains(got, "Runbook: "+runbook) {
			t.Errorf("want %q and the runbook %s:\n%s", want, runbook, got)
		}
	}
}

func TestAlarmAboutAWorkersDisk(t *testing.T) {
	report := func(c *quorum.Condition) *health.Report {
		r := withM2("reachable")
		r.Data = &health.DataBackups{Workers: map[string]*quorum.Condition{"w1": c}}
		if c != nil {
			r.Data.Findings = quorum.FindLowDisk("w1", *c)
		}
		return r
	}
	const alarm = "critical: w1 has 0 B of disk left"
	full := report(&quorum.Condition{DiskSize: 1e10})
	if got := titlesOf(full, report(nil)); !slices.Equal(got, []string{alarm}) {
		t.Errorf("a worker that no longer answers gives %q", got)
	}
	if got := titlesOf(full, report(&quorum.Condition{DiskSize: 1e10, DiskFree: 5e9})); !slices.Equal(got, []string{alarm, "resolved: the disk of w1 has free space again"}) {
		t.Errorf("a worker with free space gives %q", got)
	}
}

func TestOneAlarmForAFailedDisk(t *testing.T) {
	var found quorum.Findings
	found.Add(quorum.StatusWarning, quorum.CodeKeyUnknown, "m1", "the key cannot be read")
	found.Add(quorum.StatusWarning, quorum.CodeKitIncomplete, "m1", "the kit cannot be updated")
	found.Add(quorum.StatusWarning, quorum.CodeLeader, "", "the log belongs to another node")
	r := withM2("reachable", found...)
	r.Local.DiskError = "input/output error"
	r.Local.Causes = []quorum.Finding{fault("m1", "engine-down")}
	r.SnapshotsError = "read certificate: input/output error"
	if got := titlesOf(r); !slices.Equal(got, []string{"warning: engine-down"}) {
		t.Errorf("got %q", got)
	}
}

func diagnosed(code string, status quorum.Status) cause.Cause {
	return cause.Cause{Code: code, Status: status, Problem: code, Runbook: "engine-down"}
}

// wantTitles compares the beginning of each title.
func wantTitles(t *testing.T, name string, got []string, want ...string) {
	t.Helper()
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestWarningHidesNoOutage(t *testing.T) {
	report := func(reachOfM2 string, causes ...cause.Cause) *health.Report {
		r := withM2(reachOfM2)
		r.Quorum.Voters, r.Quorum.Reachable = 3, 3
		if reachOfM2 == "unreachable" {
			r.Quorum.Reachable--
			r.Quorum.Findings = []quorum.Finding{{Code: quorum.CodeUnreachable, Status: quorum.StatusWarning}}
		}
		r.Quorum.Managers[1].Local.Causes = health.FindingsOf("m2", causes)
		return r
	}
	notEnabled := diagnosed("not-enabled", quorum.StatusWarning)
	invalid := diagnosed("config-invalid", quorum.StatusWarning)
	stopped := diagnosed("engine-stopped", quorum.StatusCritical)
	warned, healthy := report("reachable", notEnabled), report("reachable")
	const warning, outage, end = "warning: m2: not-enabled", "warning: m2: engine-stopped", "resolved: dockerd on m2 shows no fault"

	wantTitles(t, "reboot", titlesOf(warned, report("unreachable", stopped), healthy), warning, outage, end)
	wantTitles(t, "both at once", titlesOf(warned, report("unreachable", stopped, notEnabled), warned, healthy),
		warning, outage, "resolved: no fault stops dockerd now, but one remains on m2: not-enabled", end)
	wantTitles(t, "partition", titlesOf(warned, report("unreachable", notEnabled)), warning, "warning: manager m2 is unreachable")
	wantTitles(t, "second warning", titlesOf(warned, report("reachable", invalid, notEnabled)), warning, "warning: m2: config-invalid")
}

func workerReport(c quorum.Condition, found ...quorum.Finding) *health.Report {
	r := withM2("reachable")
	r.Data = &health.DataBackups{Workers: map[string]*quorum.Condition{"w1": &c}, Findings: found}
	return r
}

func TestAllClearNeedsAHealthyWorker(t *testing.T) {
	up := quorum.Condition{Dockerd: reach.DockerdUp}
	warned := workerReport(up, health.FindingsOf("w1", []cause.Cause{diagnosed("not-enabled", quorum.StatusWarning)})...)
	const warning = "warning: w1: not-enabled"
	wantTitles(t, "stopped", titlesOf(warned, workerReport(quorum.Condition{Dockerd: reach.DockerdDown})), warning)
	wantTitles(t, "hung", titlesOf(warned, workerReport(quorum.Condition{})), warning)
	wantTitles(t, "corrected", titlesOf(warned, workerReport(up)), warning, "resolved: dockerd on w1 shows no fault")

	full := quorum.Condition{DiskSize: 1e10}
	failed := workerReport(quorum.Condition{DiskError: "input/output error"})
	wantTitles(t, "failed disk", titlesOf(workerReport(full, quorum.FindLowDisk("w1", full)...), failed), "critical: w1 has 0 B")
}

func TestAnotherCauseIsSent(t *testing.T) {
	var found quorum.Findings
	found.Add(quorum.StatusWarning, quorum.CodeDataNode, "w1", "w1 has no agent")
	found.AddFor("worker-lost", quorum.StatusWarning, quorum.CodeDataNode, "w1", "w1 is down")
	noAgent, down := workerReport(quorum.Condition{}, found[0]), workerReport(quorum.Condition{}, found[1])
	wantTitles(t, "loss", titlesOf(noAgent, down, down, workerReport(quorum.Condition{})), "warning: w1 has no agent", "warning: w1 is down", "resolved: w1")
}
