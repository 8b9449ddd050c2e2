package quorum

import (
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// findLocked reports a locked manager. It skips a manager that participates in raft, which must have been unlocked
// since its report.
func (v View) findLocked(f *Findings, m Voter) {
	if m.Facts.Locked && m.Reach != Reachable && !v.restarting(m) {
		f.Add(StatusWarning, CodeLocked, m.name(), "%s is locked and is waiting for the unlock key", m.name())
	}
}

func findHost(f *Findings, name string, h Facts) {
	switch h.Key {
	case KeyWrong:
		findWrongKey(f, name, h)
	case KeyUnknown:
		f.Add(StatusWarning, CodeKeyUnknown, name, "the unlock key of %s could not be verified", name).Because(h.KeyError)
	case KeyNone:
		f.Add(StatusOK, CodeKeyUnknown, name, "%s has autolock enabled, but swarmdr has no unlock key on that host", name)
	}
	switch {
	case h.Moved:
		f.AddFor("new-addresses", StatusWarning, CodeDynamic, name, "%s no longer has the address that the other managers use for it", name)
	case h.DynamicAddr:
		f.Add(StatusOK, CodeDynamic, name, "%s has no fixed advertise address, so its address may change after a restart", name)
	}
	findDisk(f, name, h)
	if skew := max(h.Skew, -h.Skew); skew >= SkewWarn {
		f.Add(severity(skew >= SkewCritical), CodeClock, name, "the clock of %s is %s %s", name, units.DescribeAge(skew), direction(h.Skew))
	}
}

func reasonSuffix(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}

func (v View) findHold(f *Findings, name string, h *Hold) {
	if h == nil {
		return
	}
	f.Add(StatusWarning, CodeHeld, name, "dockerd on %s is kept stopped for a recovery on %s, since %s (token %s)", name, v.nameOf(h.From), units.Time(h.Since), h.Token).
		Fix(remedy.RunAfter("When that recovery is finished or abandoned", remedy.Cmd("swarmdr recover unfence").On(name)))
}

// FindLowDisk returns the finding about a manager or a worker that has little disk space left, if there is one.
func FindLowDisk(name string, c Condition) (f Findings) {
	if c.DiskSize == 0 || c.DiskFree >= DiskWarn {
		return nil
	}
	place := ""
	if c.DataRoot != "" { // an agent of an earlier release does not report it
		place = " for " + c.DataRoot
	}
	f.Add(severity(c.DiskFree < DiskCritical), CodeDisk, name, "%s has %s of disk left%s", name, units.Size(c.DiskFree), place)
	return f
}

func findDisk(f *Findings, name string, h Facts) {
	*f = append(*f, FindLowDisk(name, h.Condition)...)
	switch {
	case h.FsyncMin >= FsyncWarn:
		f.Add(h.fsyncStatus(), CodeFsync, name, "%s's disk is slow: fsync takes %s or more", name, units.Latency(h.FsyncMin))
	case h.FsyncMax >= FsyncCritical:
		f.Add(h.fsyncStatus(), CodeFsync, name, "%s's disk is slow at times: one fsync took %s", name, units.Latency(h.FsyncMax))
	}
}

// IsFsyncSlow reports whether these times of synced writes are a finding.
func IsFsyncSlow(fastest, slowest time.Duration) bool {
	return fastest >= FsyncWarn || slowest >= FsyncCritical
}

func (h *Facts) fsyncStatus() Status {
	switch {
	case h.FsyncMin >= FsyncCritical:
		return StatusCritical
	case h.FsyncSlowFor >= fsyncSpan:
		return StatusWarning
	}
	return StatusOK
}

// findCertificate prefers the manager's own report to the certificate on its port.
func (v View) findCertificate(f *Findings, m Voter) {
	notBefore := m.NotBefore
	notAfter := m.NotAfter
	if m.Facts != nil && !m.Facts.CertificateNotAfter.IsZero() {
		notBefore = m.Facts.CertificateNotBefore
		notAfter = m.Facts.CertificateNotAfter
	}
	if v.At.IsZero() {
		return
	}
	left := notAfter.Sub(v.At)
	switch {
	case notAfter.IsZero():
	case left <= 0:
		f.Add(StatusCritical, CodeCertificate, m.name(), "the certificate of %s expired %s ago", m.name(), units.DescribeAge(-left))
	case v.At.Before(notBefore):
		f.Add(StatusCritical, CodeCertificate, m.name(), "the certificate of %s becomes valid in %s", m.name(), units.DescribeAge(notBefore.Sub(v.At))).
			Fix(remedy.Say("Check the clock of %s", m.name()))
	case lifetimeUsed(notBefore, notAfter, v.At) >= overdue:
		f.Add(severity(lifetimeUsed(notBefore, notAfter, v.At) >= nearlyExpired), CodeCertificate, m.name(), "the certificate of %s expires in %s and should have been renewed", m.name(), units.DescribeAge(left))
	}
	v.findRoot(f, m)
}

// lifetimeUsed returns the elapsed share of a certificate's lifetime. Without notBefore it assumes 90
// days.
func lifetimeUsed(notBefore, notAfter, now time.Time) float64 {
	if !notBefore.IsZero() && notAfter.After(notBefore) {
		return float64(now.Sub(notBefore)) / float64(notAfter.Sub(notBefore))
	}
	left := notAfter.Sub(now)
	switch {
	case left < certificateCritical:
		return nearlyExpired
	case left < certificateWarn:
		return overdue
	}
	return 0
}

func (v View) findRoot(f *Findings, m Voter) {
	if m.Facts == nil || m.Facts.RootNotAfter.IsZero() {
		return
	}
	if left := m.Facts.RootNotAfter.Sub(v.At); left < rootWarn {
		f.Add(severity(left < rootCritical), CodeRoot, m.name(), "the CA certificate on %s %s", m.name(), describeExpiry(left))
	}
}

func (v View) findAge(f *Findings, noun, stale, none string, a Age) {
	age := v.At.Sub(a.At)
	switch {
	case a.Never && a.At.IsZero():
		*f = append(*f, a.FindNone(none, noun)...)
	case a.Every <= 0 || a.At.IsZero() || v.At.IsZero():
	case IsOverdue(age, a.Every):
		f.Add(severity(age > staleCritical*a.Every), stale, "", "the last good %s is %s old, and one is due every %s", noun, units.DescribeAge(age), units.DescribeAge(a.Every))
	}
}

// FindNone returns the finding that there is no backup or drill.
func (a Age) FindNone(code, noun string) (f Findings) {
	if !a.Gone {
		f.Add(StatusWarning, code, "", "no %s has succeeded yet", noun)
		return f
	}
	f.Add(StatusWarning, code, "", "the backups of this swarm are gone: a scheduled backup has succeeded, but no store has one now").
		Fix(remedy.Say("Check whether the store was emptied or replaced, or has a rule that deletes objects").Say("Then run %s", hotBackup))
	return f
}

func describeExpiry(left time.Duration) string {
	if left <= 0 {
		return "expired " + units.DescribeAge(-left) + " ago"
	}
	return "expires in " + units.DescribeAge(left)
}

func direction(skew time.Duration) string {
	if skew < 0 {
		return "behind"
	}
	return "ahead"
}
