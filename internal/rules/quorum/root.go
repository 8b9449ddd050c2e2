package quorum

import (
	"cmp"
	"slices"
)

// Runbook returns the runbook to start with, or "" if there is only advice.
func (d Verdict) Runbook() string {
	for _, f := range slices.SortedStableFunc(slices.Values(d.Findings), CompareUrgency) {
		if f.Runbook != "" && f.Status != StatusOK {
			return f.Runbook
		}
	}
	return ""
}

// CompareUrgency orders findings as they should be fixed: the worst first, and among equals a cause before its likely effects.
func CompareUrgency(a, b Finding) int {
	switch {
	case a.mayCauseOutage() && b.mayCauseOutage():
		return cmp.Compare(a.outageOrder(), b.outageOrder())
	case a.mayCauseOutage():
		return -1
	case b.mayCauseOutage():
		return 1
	}
	return cmp.Or(cmp.Compare(b.Status, a.Status), cmp.Compare(a.layer(), b.layer()))
}

// mayCauseOutage is true for a replaced swarm, a locked manager, a full disk or a changed address. These come first whatever
// their severity, because fixing them may be enough.
func (f Finding) mayCauseOutage() bool {
	diskFull := f.Code == CodeDisk && f.Status == StatusCritical
	return f.isMove() || diskFull || f.Code == CodeSwarmReplaced || f.Code == CodeLocked
}

func (f Finding) isMove() bool { return f.Runbook == "new-addresses" && f.Status > StatusOK }

// outageOrder puts a changed address first, because unlocking that manager would hang.
func (f Finding) outageOrder() int {
	if f.isMove() {
		return 0
	}
	return 1
}

// IsOutage reports whether a code means that the swarm has no leader, or is not known to have one.
func IsOutage(code string) bool {
	return code == CodeLost || code == CodeNoLeader || code == CodeUnknown
}

// IsWorkerDown reports whether f is about a worker with data that is down.
func (f Finding) IsWorkerDown() bool { return f.isAboutOldWorker() && f.Cause != CauseRejoined }

// CauseRejoined is the Finding.Cause of a worker whose host runs as another node.
const CauseRejoined = "rejoined"

func (f Finding) isAboutOldWorker() bool { return f.Runbook == "worker-lost" }

func (f Finding) isAbsentStaleNode() bool {
	return f.Code == CodeStaleNode && f.Runbook == "manager-broken"
}

// layer is lower for the parts that others depend on: the quorum, the hosts, the services, the store and the agents.
func (f Finding) layer() int {
	among := func(codes ...string) bool { return slices.Contains(codes, f.Code) }
	return slices.Index([]bool{
		IsOutage(f.Code),
		among(CodeCause, CodeUnfinished, CodeHeld),
		among(CodeUnreachable) || f.isAbsentStaleNode(),
		f.isAboutOldWorker(),
		among(CodeServiceHeld, CodeDataSuspect, CodeServiceDown),
		among(CodeStore),
		among(CodeOneWay, CodeCut, CodePort),
		among(CodeNotSetUp, CodeAgentDown, CodeAgent),
		TraitsOf(f.Code).IsCause,
		true,
	}, true)
}
