package status_test

import (
	"os"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestRepetitions(t *testing.T) {
	even := quorum.Finding{Code: quorum.CodeEven, Status: quorum.StatusWarning}
	down := quorum.Finding{Code: quorum.CodeUnreachable, Status: quorum.StatusWarning}
	lost := quorum.Finding{Code: quorum.CodeLost, Status: quorum.StatusCritical}
	noAgent := quorum.Finding{Code: quorum.CodeDataNode, Status: quorum.StatusWarning, Subject: "w1", Runbook: "backup-failing"}
	workerDown := noAgent
	workerDown.Runbook = "worker-lost"
	summarize := func(hour, unreachable int, findings ...quorum.Finding) status.Summary {
		r := healthy()
		r.At = r.At.Add(time.Duration(hour) * time.Hour)
		r.Quorum.Findings = findings
		for i := range unreachable {
			r.Quorum.Managers[i+1].Reach = "unreachable"
		}
		return status.Summarize(r, true, true)
	}
	dir := t.TempDir()
	for _, run := range []struct {
		name         string
		summary      status.Summary
		isRepetition bool
	}{
		{"a warning appears", summarize(0, 0, even), false},
		{"it stands", summarize(1, 0, even), true},
		{"it still stands", summarize(23, 0, even), true},
		{"a day has passed", summarize(24, 0, even), false},
		{"another appears", summarize(25, 1, even, down), false},
		{"both stand", summarize(26, 1, even, down), true},
		{"one gets worse", summarize(27, 2, even, down), false},
		{"it ends", summarize(28, 0, even), true},
		{"it returns", summarize(29, 1, even, down), false},
		{"the quorum is lost", summarize(30, 2, lost), false},
		{"it stays lost", summarize(31, 2, lost), false},
		{"the warning is back", summarize(32, 0, even), false},
		{"an agent stops", summarize(33, 0, noAgent), false},
		{"its worker dies", summarize(34, 0, workerDown), false},
		{"it stays down", summarize(35, 0, workerDown), true},
		{"the clock is set back", summarize(2, 0, even), false},
	} {
		if got := run.summary.IsRepetition(dir, 24*time.Hour); got != run.isRepetition {
			t.Errorf("%s: got %t", run.name, got)
		}
	}
	for range 2 {
		if summarize(0, 0, even).IsRepetition(os.DevNull, 24*time.Hour) {
			t.Error("a warning that cannot be recorded is not reported")
		}
	}
}

func TestLossOfAFurtherStoreIsNoRepetition(t *testing.T) {
	dir := t.TempDir()
	for i, readable := range []int{1, 1, 0} {
		r := healthy()
		r.SnapshotsError = "connection refused"
		r.Stores = make([]quorum.Store, readable)
		if got := status.Summarize(r, true, true).IsRepetition(dir, time.Hour); got != (i == 1) {
			t.Errorf("run %d: got %t", i, got)
		}
	}
}
