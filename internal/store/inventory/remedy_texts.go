package inventory

import (
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// RemedyTexts are Coverage.Remedies as sentences, for the JSON. Nothing is decided by them.
type RemedyTexts struct {
	PolicyRemedy  string `json:"policy_remedy,omitempty"`
	RestoreRemedy string `json:"restore_remedy,omitempty"`
	RemountRemedy string `json:"remount_remedy,omitempty"`
	ShrinkRemedy  string `json:"shrink_remedy,omitempty"`
	MoveRemedy    string `json:"move_remedy,omitempty"`
	FailingRemedy string `json:"failing_remedy,omitempty"`
	FailingCause  string `json:"failing_cause,omitempty"`
}

func textsOf(r workload.DataRemedies) RemedyTexts {
	return RemedyTexts{
		PolicyRemedy: r.Policy.String(), RestoreRemedy: r.Restore.String(), RemountRemedy: r.Remount.String(), ShrinkRemedy: r.Shrink.String(),
		MoveRemedy: r.Move.String(), FailingRemedy: r.Failing.String(), FailingCause: remedy.Verbatim(r.Reason).And(r.Cause).String(),
	}
}
