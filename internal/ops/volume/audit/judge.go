package audit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// judge returns the state of a mount at which its node has looked, and the reason.
func (a *Auditor) judge(m *Mount) (workload.MountState, string) {
	const open = workload.MountOpen
	now := m.sight
	switch {
	case a.isAccepted(m):
		return workload.MountAccepted, "was accepted by the operator"
	case m.isRestoring():
		return open, "has a restore that has not finished"
	case a.node(m.NodeID).ID == "":
		return open, "has no host, because no node has taken that place"
	case now.Error != "" && a.isUntouched(m):
		return workload.MountContinued, "could not be inspected, but the recovery has changed neither its node nor its tasks"
	case now.IsUnmounted && m.madeBase:
		return workload.MountContinued, "is a volume on a device of the same host, which Docker mounts only for a task"
	case now.Error != "":
		return open, "could not be compared with the backup: " + strings.ReplaceAll(now.Error, "\n", "; ")
	case a.hasChosenBackup(m):
		return workload.MountRestored, "has the backup that the operator has chosen"
	case a.isLost(m):
		return open, m.describeFiles()
	case a.hasOwedBackup(m):
		return workload.MountRestored, "was filled from the backup"
	case now.Files != nil && now.Files.IsUnchanged(m.base.Measurement):
		return workload.MountEqual, "has the number, the size and the newest time of the files in the backup"
	}

	reason := a.whyContinued(m)
	switch {
	case reason != "" && !a.wasJudgedOpen(m):
		return workload.MountContinued, reason
	case now.Digest != "" && a.HasDigest(*m.base, now.Digest):
		return workload.MountEqual, "has the contents of the backup"
	case m.hasOtherBackup():
		return open, fmt.Sprintf("was filled from the backup %s, and not from %s", now.Source, m.Backup)
	case m.isOlderThanBackup():
		return open, m.describeFiles() + ", and its disk is from before the backup"
	}
	return open, m.describeFiles() + ", but nothing shows that these are the old files"
}

func (m *Mount) isRestoring() bool {
	hold, _ := m.service.Hold()
	return hold.IsRestoring(m.NodeID)
}

// isUntouched is for a node that cannot be asked, such as a manager without an agent. It still has its certificate, and so its disk.
func (a *Auditor) isUntouched(m *Mount) bool {
	hasNewTask := slices.ContainsFunc(a.Inventory.Model.DataOfTasks(m.Service), func(t workload.TaskData) bool {
		return t.NodeID == m.NodeID && t.Created.After(a.Begun)
	})
	isOldNode := m.NodeID == m.base.Backup.NodeID || (m.base.Shared && slices.Contains(a.Before, m.NodeID))
	return !m.hasAnswered && m.node.Ready && isOldNode && !slices.Contains(a.Named, m.NodeID) && !hasNewTask
}

func (a *Auditor) hasChosenBackup(m *Mount) bool {
	return m.sight.HasFiles && slices.ContainsFunc(a.Inventory.Model.Policy().Runs.RestoredMounts, func(note workload.RestoredMount) bool {
		if note.Chosen == "" || note.NodeID != m.NodeID || !note.At.After(m.base.Backup.Started) {
			return false
		}
		if m.sight.Source != "" {
			return note.Chosen == m.sight.Source
		}
		// An agent may keep its journal in another directory than a login reads.
		isOfThisMount := note.Service == m.Service && note.Data == m.Data
		isSameDirectory := !m.sight.Created.IsZero() && !m.sight.Created.After(note.At)
		hasEarlierFile := !m.sight.OldestFile.IsZero() && m.sight.OldestFile.Before(a.Begun)
		return isOfThisMount && note.At.After(a.Begun) && isSameDirectory && !hasEarlierFile && !a.isLost(m)
	})
}

// isLost reports whether the next backup would find a loss.
func (a *Auditor) isLost(m *Mount) bool {
	now := m.sight.Files
	if !m.sight.HasFiles {
		now = &volumes.Measurement{}
	}
	hasOtherFiles := m.base.Dumped != "" || m.sight.Source != m.Backup
	if now == nil || (now.Files > 0 && a.hasOwedBackup(m) && hasOtherFiles) { // a loaded dump, or another service's copy, may be far smaller
		return false
	}
	return m.service.StateOf(m.base.Backup, m.NodeID, m.base.Data, *now).IsLost()
}

// hasOwedBackup also allows another last good copy of the same files, because data that several services or nodes share is restored once.
func (a *Auditor) hasOwedBackup(m *Mount) bool {
	b := a.Inventory.Record(m.sight.Source)
	switch {
	case b == nil: // the retention may have removed it since an earlier run
		return a.wasRestored(m)
	case m.base.Shared:
		return slices.ContainsFunc(b.Parts, func(p volumes.Part) bool { return p.Shared && b.HasGood(p.Data) })
	}
	return b.NodeID == m.base.Backup.NodeID && slices.Contains(a.Inventory.NewestGood(b.Service), b)
}

func (a *Auditor) wasRestored(m *Mount) bool {
	return slices.ContainsFunc(a.Earlier, func(old workload.AuditedMount) bool {
		return old.Placed == m.Placed && old.Data == m.Data && old.Backup == m.sight.Source && old.State == workload.MountRestored
	})
}

func (m *Mount) hasOtherBackup() bool {
	return m.sight.Restored.After(cmp.Or(m.base.Measured, m.base.Backup.Finished)) // Measured follows the clock of a node too
}

// whyContinued returns the evidence that the files are those that were backed up, with later writes, or "".
func (a *Auditor) whyContinued(m *Mount) string {
	now, base := m.sight, m.base
	switch {
	case a.wasVerified(m) && !m.hasOnlyOlderFiles():
		return "was verified before its service wrote to it"
	case m.hasOtherBackup():
		return ""
	case base.Shared:
		return "is on a share that has not lost its files"
	case !(volumes.Measurement{FileSystem: now.FileSystem}).HasFileSystemOf(base.Measurement), m.isOlderThanBackup(), m.hasNewDatabase():
		return ""
	case m.Data.Kind == workload.Bind && a.isSurvivor(m): // an editor or a deployment replaces a path
		return "is the path that was backed up, on a node that has survived"
	case now.Created.After(base.Backup.Finished):
		return ""
	case m.madeBase:
		return "is the directory that was backed up, on the same host"
	case !now.Created.IsZero() && !now.OldestFile.After(base.Backup.Finished): // an empty directory may come from the image of a host
		return "is the directory that was backed up"
	}
	return ""
}

func (a *Auditor) isSurvivor(m *Mount) bool {
	wasRebuilt := a.FromSnapshot && slices.Contains(a.Named, m.NodeID)
	return m.madeBase && m.NodeID == m.base.Backup.NodeID && !wasRebuilt
}

// isOlderThanBackup recognizes an earlier image of the old disk.
func (m *Mount) isOlderThanBackup() bool {
	now, base := m.sight, m.base
	if m.madeBase && !now.LastBackup.IsZero() && !base.Measured.IsZero() {
		return now.LastBackup.Before(base.Measured)
	}
	return m.hasOnlyOlderFiles()
}

func (m *Mount) hasOnlyOlderFiles() bool {
	now, base := m.sight, m.base
	lacksNewestFile := now.Files != nil && now.Files.Modified.Before(base.Modified)
	return lacksNewestFile && !now.Rearranged.After(base.Backup.Started) // otherwise the service may have deleted that file
}

func (m *Mount) hasNewDatabase() bool {
	replacesItsFiles := m.base.Database == volumes.Redis
	return m.sight.Files != nil && !replacesItsFiles && m.sight.Files.DatabaseCreated.After(m.base.Backup.Finished)
}

func (m *Mount) describeFiles() string {
	has := "files that could not be counted in time"
	if !m.sight.HasFiles {
		has = "no files"
	} else if m.sight.Files != nil {
		has = describeWithTime(*m.sight.Files)
	}
	backup := "its backup"
	if m.base.Backup.Hostname != m.Hostname {
		backup += " from " + m.base.Backup.Hostname
	}
	return fmt.Sprintf("has %s, and %s has %s", has, backup, describeWithTime(m.base.Measurement))
}

func describeWithTime(m volumes.Measurement) string {
	if m.Modified.IsZero() {
		return m.Describe()
	}
	return m.Describe() + " (the newest of " + units.Time(m.Modified) + ")"
}
