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
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Problems returns all findings, the worst first. Status, the page and the metrics show this list.
// It contains Quorum.Findings, which alone decide the status of the quorum.
func (r *Report) Problems() []quorum.Finding { return r.problems(r.Queued()) }

// ProblemsToNotify is Problems with the warnings about the queued services. Notifications have a delay of their own, which
// a further deployment must not restart.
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
	}
	add := func(status quorum.Status, code, subject, format string, args ...any) {
		if !slices.ContainsFunc(all, func(f quorum.Finding) bool { return f.Code == code && f.Subject == subject }) {
			all.Add(status, code, subject, format, args...)
		}
	}
	switch {
	case r.SnapshotsError != "":
		all.Add(quorum.StatusWarning, quorum.CodeStore, "", "a store cannot be read: %s", describeStoreError(r.SnapshotsError))
		all.Last().MountBlocked = r.SnapshotsBlocked
	case r.Data != nil && r.Data.Error != "":
		all.Add(quorum.StatusWarning, quorum.CodeStore, "", "the backups of volumes cannot be read: %s", describeStoreError(r.Data.Error))
		all.Last().MountBlocked = r.Data.MountBlocked
	}
	if r.SnapshotsError == "" && len(r.Snapshots) == 0 && !r.SnapshotsAt.IsZero() && !r.HasOtherTimeline() {
		backup, _ := r.Ages()
		add(quorum.StatusWarning, quorum.CodeNoBackup, "", "%s", backup.DescribeNone("backup"))
	}
	all = append(all, r.findIdleManagers()...)
	// Without the API, the findings about the quorum have the cause.
	if err := r.servicesErr; err != nil && (!errors.Is(err, errNoAPI) || r.Quorum.Status == quorum.StatusOK.String()) {
		add(quorum.StatusWarning, quorum.CodeDataNode, "", "the services cannot be listed, so their data is not known to be protected: %v. Check `docker service ls`", err)
	}
	if r.Spool.IsWaiting() {
		add(quorum.StatusWarning, quorum.CodeSpooled, "", "%s waiting in the spool for upload", words.Count(r.Spool.Snapshots, "snapshot is", "snapshots are"))
	}
	for _, s := range r.Snapshots {
		if name := cmp.Or(s.Hostname, s.NodeID); s.IsBad() {
			add(quorum.StatusWarning, quorum.CodeSnapshotBad, name, "the newest snapshot of %s is bad. %s has failed its verification", name, s.Name)
		}
	}
	isExplained := false
	for _, s := range r.ServiceDrills() {
		if s.Result == Failed {
			isExplained = isExplained || s.At.Equal(r.Drill.At)
			add(quorum.StatusWarning, quorum.CodeDrillFailed, s.Service, "service %s has failed its last drill. Run `swarmdr drill --service %[1]s --logs%[2]s` for the cause", s.Service, r.kitFlag())
		}
	}
	if d := r.Drill; d != nil && !d.OK && !isExplained {
		add(quorum.StatusWarning, quorum.CodeDrillFailed, "", "the last drill failed%s: %s", d.OnHost(), d.Error)
	}
	var first quorum.Findings
	for _, l := range r.locals() {
		first = slices.Concat(first, l.Causes, l.Unloaded.Findings(l.Hostname))
		for _, f := range l.Returned {
			add(f.Status, f.Code, f.Subject, "%s", f.Text)
		}
		if l.Kit != nil && l.Kit.OtherRecipients {
			add(quorum.StatusWarning, quorum.CodeKitRecipients, l.Hostname, "the recovery kit cannot decrypt the backups of %s, whose recipients have changed. Add the kit's recipient again, or run `swarmdr kit create --new-anchor --identity NEWIDENTITY --out NEWKIT` on %[1]s", l.Hostname)
		}
		if l.SignerUnlisted && (l.Kit == nil || !l.Kit.Endorsed) {
			add(quorum.StatusWarning, quorum.CodeSigner, l.Hostname, "the signer of %s is missing from its trusted_signers, so a recovery with that configuration skips its backups. Run `swarmdr setup` on %[1]s", l.Hostname)
		}
	}
	if r.Data != nil {
		first = append(first, withoutQueued(r.Data.Findings, queued)...)
		for _, f := range withoutQueued(quorum.FindData(r.Data.requested(r.Schedules, true)), queued) {
			add(f.Status, f.Code, f.Subject, "%s", f.Text)
		}
		for _, v := range r.Data.Protection {
			if drill := r.Drill.of(v.Service); drill.leavesUntested(v) {
				add(quorum.StatusWarning, quorum.CodeNoDataBackup, v.Service, "service %s may not be protected: %s. %s", v.Service, inventory.UntestedDump, drill.dumpRemedy(v))
			}
		}
	}
	// Among equals, a cause comes before its effects.
	isCause := func(f quorum.Finding) bool { return quorum.TraitsOf(f.Code).IsCause }
	all = slices.Concat(slices.DeleteFunc(slices.Clone(first), func(f quorum.Finding) bool { return !isCause(f) }), all, slices.DeleteFunc(first, isCause))
	return quorum.WorstFirst(append(r.queuedAdvice(queued), all...))
}

// kitFlag is for a printed command that decrypts backups, because a manager with a kit usually has no identity.
func (r *Report) kitFlag() string {
	if r.Local.Kit == nil || r.Local.Kit.Anchor == "" {
		return ""
	}
	return " --kit FILE"
}

func describeStoreError(text string) string {
	text = strings.ReplaceAll(text, "\n", "; ")
	if s3.ReportsRejectedKeys(text) {
		return text + ". To replace them, " + s3.NewKeysAdvice
	}
	return text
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
		remedy := "Run `swarmdr status` on " + hostname + " for the fix"
		if c.Code == cause.CodeDiskFailed { // that host may no longer run any command
			remedy += ". If the disk is lost, stop dockerd there or switch the host off. Then run `swarmdr recover plan` on a working manager"
		}
		if c.Runbook != "quorum-lost" {
			all.AddFor(sanitize.Text(c.Runbook), status, quorum.CodeCause, hostname, "%s: %s %s", hostname, c.Text, remedy)
		}
	}
	return all
}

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
	all := slices.Clone(r.Data.Protection)
	for i, v := range all {
		all[i].Add(r.Data.recencyNeed(v, r.Schedules))
		all[i].Add(r.Drill.of(v.Service).needs(v)...)
		if all[i].State != Excluded {
			all[i].Add(r.snapshotNeed(v.Created))
		}
	}
	return all
}

// recencyNeed requires that a service loses no more than its schedule allows.
func (d *DataBackups) recencyNeed(v Protection, schedules []Schedule) inventory.Need {
	age := d.At.Sub(v.InUseAt)
	every := cmp.Or(d.interval(v.Service, schedules), defaultBackupInterval)
	switch {
	case v.InUseAt.IsZero(), !quorum.IsOverdue(age, every):
		return inventory.Need{State: Protected}
	case d.Error != "":
		return inventory.Need{State: NotKnown, Reason: "a store cannot be read"}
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
