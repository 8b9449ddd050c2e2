package workload

// Each restore, by hand or in a recovery, asks DecideMount what to do with each mount. The caller only collects the facts.
// The answer keeps these invariants:
//
//   - Files are replaced only with KeepOld, which renames them.
//   - Only a recovery compares sizes. A restore by hand knows no other states than Empty and Unchecked.
//   - Files that are known not to be the service's data are never kept without a problem.

// DataState is what a look at some data has found.
type DataState string

// The states of data.
const (
	// Unchecked means that the data was not compared with its backup. In MountFacts, it has files.
	Unchecked DataState = "unchecked"
	// Empty means that it has no files.
	Empty DataState = "empty"
	// Depleted means that it has files, but that a backup of them would be suspect.
	Depleted DataState = "depleted"
	// Intact means that a backup of it would be good.
	Intact DataState = "intact"
	// Unchanged means that it also has the number, the size and the newest time of the files in the backup.
	Unchanged DataState = "unchanged"
)

// IsLost reports whether the look has shown a loss.
func (s DataState) IsLost() bool { return s == Empty || s == Depleted }

// MountFacts describe one mount on the node that gets a restore.
type MountFacts struct {
	State    DataState
	InBackup bool
	// IsExempt means that KeepOld does not apply to the mount, unless a recovery has found it depleted.
	IsExempt bool
	// WasMissing means that the plan of a recovery has found no files there, on the host's own disk.
	WasMissing bool
	// IsFinal means that the backup was made after the service's last write, and that the mount is on a new host's own disk.
	IsFinal bool
	KeepOld bool
}

// MountFate is what a restore does with a mount, and why.
type MountFate int

// The fates of a mount.
const (
	// Fill and Replace restore the backup. Replace renames the present files.
	Fill MountFate = iota + 1
	Replace
	// KeepPresent keeps files only because nothing allows to replace them. The other two keep them on purpose.
	KeepPresent
	KeepExempt
	KeepUnchanged
	// These are problems. The mount has no files and no backup, has lost much of its data, has files that have appeared
	// since the plan, or differs from a final backup.
	LacksBackup
	IsDepleted
	IsOccupied
	IsOutdated
)

// IsSpared reports whether the files are kept on purpose.
func (f MountFate) IsSpared() bool { return f == KeepExempt || f == KeepUnchanged }

// DecideMount is a pure function.
func DecideMount(f MountFacts) MountFate {
	switch {
	case f.State == Empty && f.InBackup:
		return Fill
	case f.State == Empty:
		return LacksBackup
	case !f.InBackup:
		return KeepPresent
	case f.State != Depleted && f.IsExempt:
		return KeepExempt
	case f.State == Unchanged && f.IsFinal:
		return KeepUnchanged
	case f.KeepOld:
		return Replace
	case f.IsFinal:
		return IsOutdated
	case f.State == Depleted:
		return IsDepleted
	case f.WasMissing:
		return IsOccupied
	}
	return KeepPresent
}
