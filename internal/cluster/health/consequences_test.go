package health

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestEveryCauseNamesItsConsequences(t *testing.T) {
	r := &Report{Local: Local{Hostname: "m1", Condition: quorum.Condition{DiskError: "input/output error"}}}
	r.Quorum = Quorum{Voters: 3, Reachable: 2, Managers: []Member{{Hostname: "m1", Reach: "unreachable"}}}
	r.Data = &DataBackups{Services: []DataBackup{{Service: "m1", Hostname: "m1"}}}
	var all []quorum.Finding
	for _, code := range append(quorum.Codes(), quorum.CodeCause, quorum.CodeStore, quorum.CodeServiceHeld, quorum.CodeDataNode, quorum.CodeRestic, quorum.CodeDataFailed) {
		all = append(all, quorum.Finding{Code: code, Subject: "m1"})
	}
	for _, command := range []string{"backup --mode hot", "volume backup", "drill", "snapshot verify"} {
		for _, exit := range []int{1, ExitStore} {
			all = append(all, quorum.Finding{Code: quorum.CodeSchedule, Job: quorum.Job{Command: command, Exit: exit}})
		}
	}
	for _, cause := range all {
		for _, f := range all {
			if r.Explains(cause, f) && r.Consequences(cause) == "" {
				t.Errorf("%s %v explains %s, but its alarm would not say so", cause.Code, cause.Job, f.Code)
			}
		}
	}
}
