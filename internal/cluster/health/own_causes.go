package health

import (
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// IsOwnCause reports whether a finding only repeats Quorum.Causes.
func (r *Report) IsOwnCause(f quorum.Finding) bool {
	return len(r.Quorum.Causes) > 0 && f.Code == quorum.CodeCause && f.Subject == r.Local.Hostname
}

// HasInvalidCertificate reports whether a host is this one, and its certificate keeps it from working.
func (r *Report) HasInvalidCertificate(hostname string) bool {
	isCertificate := func(c cause.Cause) bool {
		return strings.HasPrefix(c.Code, "certificate-") && c.Status == quorum.StatusCritical
	}
	return hostname == r.Local.Hostname && slices.ContainsFunc(r.Quorum.Causes, isCertificate)
}

// IsOwnInvalidCertificate reports whether a finding is about such a certificate.
func (r *Report) IsOwnInvalidCertificate(f quorum.Finding) bool {
	return f.Code == quorum.CodeCertificate && r.HasInvalidCertificate(f.Subject)
}

// IsDiagnosed reports whether Quorum.Causes has the fix for a finding.
func (r *Report) IsDiagnosed(f quorum.Finding) bool {
	switch {
	case r.IsOwnCause(f), r.IsOwnInvalidCertificate(f):
		return true
	case len(r.Quorum.Causes) == 0 || f.Status == quorum.StatusOK:
		return false
	case f.Code == quorum.CodeLocked && cause.Runbook(r.Quorum.Causes) == "new-addresses": // unlocking this manager would hang
		return f.Subject == r.Local.Hostname
	case f.Code == quorum.CodeLocked && r.mustStartFirst():
		return true
	case cause.Runbook(r.Quorum.Causes) == "": // the manager still works
		return f.Subject == r.Local.Hostname && f.Runbook == r.Quorum.Causes[0].Runbook
	}
	isOwnOutage := f.Code == quorum.CodeUnreachable && slices.Equal(r.Unreachable(), []string{r.Local.Hostname})
	return isOwnOutage || quorum.IsOutage(f.Code) || f.Runbook == r.Quorum.Causes[0].Runbook
}

// mustStartFirst reports whether this manager is among those to start before any unlock.
func (r *Report) mustStartFirst() bool {
	d := r.Diagnose()
	return slices.Contains(d.ToStartFirst(), d.Self)
}
