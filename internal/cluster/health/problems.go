package health

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Problems returns all findings, the worst first. Status, the page and the metrics show this list.
// It contains Quorum.Findings, which alone decide the status of the quorum.
func (r *Report) Problems() []quorum.Finding { return r.addRemedies(r.problems(r.Queued())) }

// ProblemsToNotify is Problems with the warnings about the queued services. Notifications have a delay of their own, which
// a further deployment must not restart. They have a FirstStep in place of the usual remedies.
func (r *Report) ProblemsToNotify() []quorum.Finding { return r.problems(nil) }

func (r *Report) problems(queued []string) []quorum.Finding {
	if r.Replaced != nil {
		return FindReplaced(r.Replaced)
	}
	if r.IsLockedAfterDemotion() {
		return r.findDemoted()
	}
	all := slices.Clone(quorum.Findings(r.Quorum.Findings))
	for i, f := range all {
		if f.Code == quorum.CodeNoEscrow { // it is no risk to the quorum, but to every backup
			all[i].Status = quorum.StatusWarning
		}
		if f.Code == quorum.CodeUnreachable {
			all[i].Affects = r.Unreachable()
		}
	}
	all = append(all, r.findStoreError()...)
	if r.SnapshotsError == "" && len(r.Snapshots) == 0 && !r.SnapshotsAt.IsZero() && !r.HasOtherTimeline() {
		backup, _ := r.Ages()
		all.AddOnce(backup.FindNone(quorum.CodeNoBackup, "backup")...)
	}
	all = append(all, r.findIdleManagers()...)
	all.AddOnce(r.findLocalFaults()...)
	all.AddOnce(r.findFailedDrills()...)
	var first quorum.Findings
	for _, l := range r.locals() {
		first = slices.Concat(first, l.Causes, l.Unloaded.Findings(l.Hostname))
		for _, f := range l.Returned {
			all.AddOnce(f.Sanitized())
		}
		all.AddOnce(l.findKitFaults()...)
	}
	if r.Data != nil {
		first = append(first, withoutQueued(r.Data.Findings, queued)...)
		all.AddOnce(withoutQueued(r.Data.findings(r.Schedules, false), queued)...)
		all.AddOnce(r.findUntestedDumps()...)
	}
	// Among equals, a cause comes before its effects.
	isCause := func(f quorum.Finding) bool { return quorum.TraitsOf(f.Code).IsCause }
	all = slices.Concat(slices.DeleteFunc(slices.Clone(first), func(f quorum.Finding) bool { return !isCause(f) }), all, slices.DeleteFunc(first, isCause))
	return quorum.WorstFirst(append(r.queuedAdvice(queued), all...))
}

func (r *Report) findStoreError() (all quorum.Findings) {
	add := func(what, text string, kind errkind.Kind, isBlocked bool) {
		f := all.Add(quorum.StatusWarning, quorum.CodeStore, "", "%s cannot be read: %s", what, strings.ReplaceAll(text, "\n", "; "))
		f.MountBlocked = isBlocked
		if kind == errkind.KeysRejected {
			f.Fix(remedy.Say("To replace them, %s", s3.NewKeysAdvice).Say("Repeat that on each node that has the same keys"))
		} else if advice := s3.Advice(kind); advice != "" {
			f.Fix(remedy.Say("To fix that, %s", advice))
		}
	}
	switch {
	case r.SnapshotsError != "":
		add("a store", r.SnapshotsError, r.SnapshotsErrorKind, r.SnapshotsBlocked)
		all[0].Brief = sanitize.Text(r.SnapshotsErrorBrief)
		all[0].Cause = fmt.Sprint(len(r.Stores), " readable ", r.SnapshotsErrorKind)
	case r.Data != nil && r.Data.Error != "":
		add("the backups of volumes", r.Data.Error, r.Data.ErrorKind, r.Data.MountBlocked)
	}
	return all
}

// findLocalFaults reports what this manager has found in the services, the spool and the snapshots.
func (r *Report) findLocalFaults() (all quorum.Findings) {
	// Without the API, the findings about the quorum have the cause.
	if err := r.servicesErr; err != nil && (!errors.Is(err, errNoAPI) || r.Quorum.Status == quorum.StatusOK.String()) {
		all.Add(quorum.StatusWarning, quorum.CodeDataNode, "", "the services cannot be listed, so their data is not known to be protected: %v", err).
			Fix(remedy.Say("Check %s", remedy.Cmd("docker service ls")))
	}
	if r.Spool.IsWaiting() {
		all.Add(quorum.StatusWarning, quorum.CodeSpooled, "", "%s waiting in the spool for upload", words.Count(r.Spool.Snapshots, "snapshot is", "snapshots are"))
	}
	for _, s := range r.Snapshots {
		if name := cmp.Or(s.Hostname, s.NodeID); s.IsBad() {
			all.Add(quorum.StatusWarning, quorum.CodeSnapshotBad, name, "the newest snapshot of %s is bad", name).Explain(s.Name + " has failed its verification")
		}
	}
	return all
}

func (r *Report) findFailedDrills() (all quorum.Findings) {
	isExplained := false
	for _, s := range r.ServiceDrills() {
		if s.Result == Failed {
			isExplained = isExplained || s.At.Equal(r.Drill.At)
			all.Add(quorum.StatusWarning, quorum.CodeDrillFailed, s.Service, "service %s has failed its last drill", s.Service).
				Fix(remedy.Say("Run %s for the cause", r.withKit(remedy.Cmd("swarmdr drill --service", s.Service, "--logs"))))
		}
	}
	if d := r.Drill; d != nil && !d.OK && !isExplained {
		all.Add(quorum.StatusWarning, quorum.CodeDrillFailed, "", "the last drill failed%s", d.OnHost()).Because(d.Error)
	}
	return all
}

// withKit is for a command that decrypts backups, because a manager with a kit usually has no identity.
func (r *Report) withKit(c remedy.Command) remedy.Command {
	if r.Local.Kit == nil || r.Local.Kit.Anchor == "" {
		return c
	}
	return c.With("--kit", "FILE")
}

func (r *Report) findUntestedDumps() (all quorum.Findings) {
	for _, v := range r.Data.Protection {
		if drill := r.Drill.of(v.Service); drill.leavesUntested(v) {
			drill.adviseOnDump(all.Add(quorum.StatusWarning, quorum.CodeNoDataBackup, v.Service, "service %s may not be protected: %s", v.Service, inventory.UntestedDump), v)
		}
	}
	return all
}

func (l *Local) findKitFaults() (all quorum.Findings) {
	if l.Kit != nil && l.Kit.OtherRecipients {
		newKit := remedy.Cmd("swarmdr kit create --new-anchor --identity NEWIDENTITY --out NEWKIT").On(l.Hostname)
		all.Add(quorum.StatusWarning, quorum.CodeKitRecipients, l.Hostname, "the recovery kit cannot decrypt the backups of %s, whose recipients have changed", l.Hostname).
			Fix(remedy.Say("Add the kit's recipient again, or run %s", newKit))
	}
	if l.SignerUnlisted && (l.Kit == nil || !l.Kit.Endorsed) {
		all.Add(quorum.StatusWarning, quorum.CodeSigner, l.Hostname, "the signer of %s is missing from its trusted_signers, so a recovery with that configuration skips its backups", l.Hostname).
			Fix(remedy.Run(remedy.Cmd("swarmdr setup").On(l.Hostname)))
	}
	return all
}

// locals returns the reports of this manager and of the others' agents.
func (r *Report) locals() []*Local {
	all := []*Local{&r.Local}
	for _, m := range r.Quorum.Managers {
		if m.Local != nil && !m.Self {
			all = append(all, m.Local)
		}
	}
	return all
}

// FindingsOf turns a host's causes into findings. They are warnings, as the loss of one manager is, and leave a lost quorum
// to its own finding. An empty data root is critical, because no finding about the quorum accompanies it.
func FindingsOf(hostname string, causes []cause.Cause) (all quorum.Findings) {
	for _, c := range causes {
		status := quorum.StatusWarning
		if c.Code == cause.CodeEmptyRoot {
			status = quorum.StatusCritical
		}
		steps := remedy.Say("Run %s for the fix", statusOn(hostname))
		if c.Code == cause.CodeDiskFailed { // that host may no longer run any command
			steps = steps.Say("If the disk is lost, stop dockerd there or switch the host off").
				Say("Then run %s", remedy.Cmd("swarmdr recover plan").On("a working manager"))
		}
		if c.Runbook == "quorum-lost" {
			continue
		}
		problem := strings.TrimSuffix(cmp.Or(c.Problem, c.Text), ".")
		f := all.AddFor(sanitize.Text(c.Runbook), status, quorum.CodeCause, hostname, "%s: %s", hostname, problem).Explain(c.Detail).Fix(steps)
		f.Cause = sanitize.Text(c.Code)
		f.IsLatent = c.IsLatent()
	}
	return all
}

func statusOn(host string) remedy.Command { return statusCommand.On(host) }

// OnHost returns words that name the host of a drill, with a leading space, or "" if it is not known.
func (d *Drill) OnHost() string {
	if d.Host == "" {
		return ""
	}
	return " on " + d.Host
}

// Protection returns the verdict for each service, or nil if the services are not known. To the needs in Data, it
// adds the needs that depend on the snapshots, the schedules and the drills.
func (r *Report) Protection() []Protection {
	if r.Data == nil {
		return nil
	}
	return complete(r.Data.Protection, r.Drill, r)
}

// recencyNeed requires that a service loses no more than its schedule allows.
func (d *DataBackups) recencyNeed(v Protection, schedules []Schedule) inventory.Need {
	age := d.At.Sub(v.InUseAt)
	every := cmp.Or(d.interval(v.Service, schedules), defaultBackupInterval)
	switch {
	case v.InUseAt.IsZero(), !quorum.IsOverdue(age, every):
		return inventory.Need{State: Protected}
	case d.mayLackBackups():
		return inventory.Need{State: NotKnown, Reason: inventory.StoreFailed}
	}
	return inventory.Need{State: Unprotected, Reason: fmt.Sprintf("its newest backup is %s old, and one is due every %s", units.DescribeAge(age), units.DescribeAge(every))}
}

// snapshotNeed requires that a good snapshot, or the log that is shipped after it, has a service.
func (r *Report) snapshotNeed(created time.Time) inventory.Need {
	backup, _ := r.Ages()
	shipping := r.WorstShipping()
	isShipped := shipping != nil && shipping.Status() == quorum.StatusOK
	switch {
	case !backup.At.IsZero() && (isShipped || !created.After(backup.At)):
		return inventory.Need{State: Protected}
	case r.SnapshotsAt.IsZero() || r.SnapshotsError != "":
		return inventory.Need{State: NotKnown, Reason: "the snapshots of the swarm could not be listed"}
	}
	return inventory.Need{State: Unprotected, Reason: "no snapshot of the swarm has it yet"}
}

// Caveat is a note or a reason that several services may have.
type Caveat struct {
	Services []string
	Text     string
}

// Caveats returns what no warning would show: the notes of protected services, and why a state is not known.
func Caveats(all []Protection) (groups []Caveat) {
	for _, p := range all {
		text := p.Note
		if p.State == NotKnown {
			text = p.Reason
		}
		if i := slices.IndexFunc(groups, func(c Caveat) bool { return c.Text == text }); i >= 0 {
			groups[i].Services = append(groups[i].Services, p.Service)
		} else if text != "" {
			groups = append(groups, Caveat{[]string{p.Service}, text})
		}
	}
	return groups
}

// ServicesIn returns the names of the services that have a state.
func ServicesIn(all []Protection, state string) (names []string) {
	for _, p := range all {
		if p.State == state {
			names = append(names, p.Service)
		}
	}
	return names
}

// IsFirstAgent reports whether this agent acts for the whole swarm. The first of the agents that can reach each other
// does so.
func (r *Report) IsFirstAgent() bool {
	self, first := "", ""
	for _, m := range r.Quorum.Managers {
		if m.Self {
			self = m.NodeID
		}
		if (m.Self || m.Local != nil) && (first == "" || m.NodeID < first) {
			first = m.NodeID
		}
	}
	return self == first || self == ""
}
