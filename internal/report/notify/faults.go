package notify

import (
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// A fault of dockerd is found twice: its host diagnoses it, and the check of the quorum sees a symptom. Only the more
// urgent finding is sent.

// symptoms has the code of the symptom for the runbook of a fault.
var symptoms = map[string]string{
	"disk-full":            quorum.CodeDisk,
	"certificates-expired": quorum.CodeCertificate,
	"new-addresses":        quorum.CodeDynamic,
}

// covers reports whether the alarm for f makes the one for other redundant.
func (f finding) covers(r *health.Report, other finding) bool {
	switch {
	case f.key == lostQuorum && other.Code == quorum.CodeDrill: // the scheduled drills need the swarm too
		return true
	case f.key == lostQuorum:
		return other.causesOutage(r) || other.blocksStart(r)
	case f.isSymptomOf(other):
		return f.Status == quorum.StatusCritical
	}
	return other.isSymptomOf(f) && other.Code == quorum.CodeDynamic // the only symptom that is never critical
}

func (f finding) isSymptomOf(fault finding) bool {
	return fault.Code == quorum.CodeCause && f.Subject == fault.Subject && f.Code != "" && f.Code == symptoms[fault.Runbook]
}

// causesOutage reports whether f is a fault that alone leaves this host without a quorum. A critical fault keeps its own alarm.
func (f finding) causesOutage(r *health.Report) bool {
	if f.Code != quorum.CodeCause || f.IsLatent || f.Subject != r.Local.Hostname || f.Status == quorum.StatusCritical {
		return false
	}
	isOnlyFailure := slices.Equal(hostnames(managersWith(r, "unreachable")), []string{f.Subject})
	return isOnlyFailure || symptoms[f.Runbook] == quorum.CodeDynamic
}

// blocksStart reports whether f is the lock or the invalid certificate of a manager that is down.
func (f finding) blocksStart(r *health.Report) bool {
	if !r.IsUnreachable(f.Subject) {
		return false
	}
	if f.Code == quorum.CodeCertificate {
		return f.Status == quorum.StatusCritical
	}
	return f.Code == quorum.CodeLocked
}

func hasInvalidCertificate(r *health.Report, hostname string) bool {
	return slices.ContainsFunc(r.Quorum.Findings, func(f quorum.Finding) bool {
		return f.Code == quorum.CodeCertificate && f.Subject == hostname && findingOf(f).blocksStart(r)
	})
}

// describeOutage begins with an invalid certificate, because it keeps this host from seeing the other managers.
func describeOutage(r *health.Report) string {
	causes := describeOutageCauses(r)
	if hasInvalidCertificate(r, r.Local.Hostname) {
		return strings.TrimSpace(causes) + "\n" + r.Quorum.Sentence
	}
	return r.Quorum.Sentence + causes
}

// describeOutageCauses returns the texts of the faults that the alarm about the quorum covers.
func describeOutageCauses(r *health.Report) (text string) {
	for _, f := range r.Local.Causes {
		if findingOf(f).causesOutage(r) {
			text += "\n" + alarmText(f)
		}
	}
	if text != "" && len(managersWith(r, "unreachable")) == 1 { // the diagnosis says more than its symptoms
		return text
	}

	for _, f := range r.Quorum.Findings {
		if f.Code == quorum.CodeLocked && hasInvalidCertificate(r, f.Subject) { // an unlock would fail
			continue
		}
		if findingOf(f).blocksStart(r) {
			text += "\n" + alarmText(f)
		}
	}
	return text
}
