package audit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// maxReasonBytes limits a note, which is in an object of the raft log.
const maxReasonBytes = 300

// Note stores the result of checked mounts. An open mount then makes each backup suspect. Files that were verified on a new host
// or a new node stay verified when their service writes to them.
func (a *Auditor) Note(runs *workload.Runs, mounts []*Mount, now time.Time) {
	for _, m := range mounts {
		switch {
		case m.State == workload.MountAccepted:
		case m.State == workload.MountOpen:
			runs.AddOpenMount(m.openNote(now))
		case a.needsNote(m):
			runs.AddRestoredMount(m.verifiedNote(now))
		default:
			runs.CloseMount(m.Placed, m.Data)
		}
	}
}

// NoteEarly is Note for mounts that were checked before the recovery began. It leaves out those without files.
func (a *Auditor) NoteEarly(mounts []*Mount) workload.EarlyAudit {
	e := workload.EarlyAudit{At: a.Begun}
	for _, m := range mounts {
		switch {
		case !m.sight.HasFiles:
		case m.State == workload.MountOpen:
			e.Open = append(e.Open, m.openNote(e.At))
		case a.needsNote(m), a.wasVerified(m): // the notes of the old timeline will not count
			e.Verified = append(e.Verified, m.verifiedNote(e.At))
		}
	}
	return e
}

func (m *Mount) openNote(now time.Time) workload.OpenMount {
	return workload.OpenMount{
		Placed: m.Placed, Data: m.Data, At: now, Backup: m.Backup, Directory: m.directory(), Awaited: m.isAwaited(),
		Reason: strings.ToValidUTF8(m.Reason[:min(len(m.Reason), maxReasonBytes)], ""),
	}
}

func (m *Mount) verifiedNote(now time.Time) workload.RestoredMount {
	return workload.RestoredMount{Placed: m.Placed, Data: m.Data, At: now, FoundOn: m.sight.FileSystem, Directory: m.directory()}
}

// needsNote reports whether status or the next backup would doubt verified files.
func (a *Auditor) needsNote(m *Mount) bool {
	if m.State == workload.MountRestored || m.sight.FileSystem == "" || a.wasVerified(m) {
		return false
	}
	hasDoubt := slices.ContainsFunc(a.Inventory.Newest(m.Service), func(b *volumes.Backup) bool {
		return b.NodeID == m.base.Backup.NodeID && len(b.Suspect) > 0
	})
	if hasDoubt && m.State != workload.MountEqual { // the note would end that doubt, and the old directory is no reason to
		return false
	}
	isAsBefore := m.base.Shared || (m.madeBase && m.NodeID == m.base.Backup.NodeID && !m.sight.Created.After(m.base.Backup.Finished))
	return !isAsBefore || len(a.openNotes(m)) > 0
}

// directory identifies the files of a mount, or is "" if there are none to judge.
func (m *Mount) directory() string {
	if !m.sight.HasFiles || m.base.Shared {
		return ""
	}
	return fmt.Sprint(m.sight.FileSystem, " ", m.sight.Created.UnixNano())
}

func (m *Mount) isAwaited() bool {
	hold, isHeld := m.service.Hold()
	return isHeld && (len(hold.Missing) > 0 || hold.IsRestoring(m.NodeID))
}

// unrecorded returns the mounts that an earlier audit of this recovery has left open, and that are owed no backup now only because
// its record is gone.
func (a *Auditor) unrecorded(owed []workload.AuditedMount) (all []workload.AuditedMount) {
	for _, note := range a.Inventory.Model.Policy().Runs.OpenMounts {
		isPending := !note.Accepted && note.At.After(a.Begun) && a.Inventory.Service(note.Service) != nil
		isOwed := slices.ContainsFunc(owed, func(m workload.AuditedMount) bool { return m.Placed == note.Placed && m.Data == note.Data })
		if !isPending || isOwed || a.Inventory.Record(note.Backup) != nil {
			continue
		}
		accept := remedy.Cmd("swarmdr volume backup", note.Service).With("--accept")
		steps := remedy.Say("Put the record back into the store, or restore another backup").Say("Only if the present data is right, run %s", accept)
		all = append(all, workload.AuditedMount{
			Placed: note.Placed, Hostname: cmp.Or(a.node(note.NodeID).Name(), note.NodeID), Data: note.Data, State: workload.MountOpen, Backup: note.Backup,
			Reason: "cannot be compared, because the record of its backup " + note.Backup + " is missing or damaged",
			Remedy: steps.Sentences() + " Then repeat this command.",
		})
	}
	return all
}

// openNotes also has those about a node that has left, in whose place the operator may have chosen another.
func (a *Auditor) openNotes(m *Mount) []workload.OpenMount {
	return slices.DeleteFunc(slices.Clone(a.Inventory.Model.Policy().Runs.OpenMounts), func(note workload.OpenMount) bool {
		isSamePlace := note.NodeID == m.NodeID || m.base.Shared || (note.Backup == m.Backup && !a.node(note.NodeID).Ready)
		return note.Service != m.Service || note.Data != m.Data || !isSamePlace
	})
}

func (a *Auditor) isAccepted(m *Mount) bool {
	return slices.ContainsFunc(a.openNotes(m), func(note workload.OpenMount) bool { return note.Accepted && note.At.After(a.Begun) })
}

// wasJudgedOpen reports whether an earlier audit has doubted these very files. What their service has written since is no evidence.
func (a *Auditor) wasJudgedOpen(m *Mount) bool {
	return slices.ContainsFunc(a.openNotes(m), func(note workload.OpenMount) bool {
		return !note.Accepted && note.Directory != "" && note.Directory == m.directory()
	})
}

// wasVerified ignores an earlier timeline, in which another host may have had the node ID.
func (a *Auditor) wasVerified(m *Mount) bool {
	model := a.Inventory.Model
	return slices.ContainsFunc(model.Policy().Runs.RestoredMounts, func(note workload.RestoredMount) bool {
		isCurrent := note.At.After(m.base.Backup.Started) && note.At.After(model.Lineage().Own().Started)
		isSameDisk := note.FoundOn != "" && note.FoundOn == m.sight.FileSystem
		isOtherDirectory := note.Directory != "" && note.Directory != m.directory()
		isReplaced := isOtherDirectory || m.sight.Created.After(note.At) || m.sight.Restored.After(note.At)
		return note.Placed == m.Placed && note.Data == m.Data && isCurrent && isSameDisk && !isReplaced
	})
}
