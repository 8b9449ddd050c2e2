package volumes

import (
	"fmt"
	"time"
)

// Failing notes that a backup was made while the tasks of its service were failing. It is no Doubt, because a bad image
// fails in the same way as damaged data. It passes from record to record until a task stays up.
type Failing struct {
	// Repeated is false after the first failures. The note is then shown only if the service keeps failing afterwards.
	Repeated bool `json:"repeated,omitempty"`
	// Probation is how long a task must run to end the failures.
	Probation time.Duration `json:"probation_ns"`
	// Before is zero if there was no good backup before the failures.
	Before EarlierBackup `json:"before,omitzero"`
}

// EarlierBackup names the last good backup before the failures.
type EarlierBackup struct {
	Name     string    `json:"backup"`
	Finished time.Time `json:"finished"`
	// From and Mounts limit its restore, as in a workload.RestoreCommand. The present writers of the data may limit it further.
	From   string   `json:"from,omitempty"`
	Mounts []string `json:"mounts,omitempty"`
}

// WasFailing reports whether the tasks were known to keep failing when the backup was made.
func (b *Backup) WasFailing() bool { return b.Failing != nil && b.Failing.Repeated }

// Probation returns how long to watch a task that starts on the restored backup. It is 0 if there is no reason to.
func (b *Backup) Probation() time.Duration {
	if !b.WasFailing() {
		return 0
	}
	return b.Failing.Probation
}

// FailingCaution is one of the Cautions if WasFailing. b.Failing must be set. It has no command, because only the
// swarm knows who else writes the data.
func (b *Backup) FailingCaution() string {
	const text = "The backup was made while the tasks of the service were failing."
	if b.Failing.Before.Name == "" {
		return text + " No backup from before the failures is known."
	}
	return fmt.Sprintf("%s The last one before the failures is from %s.", text, describeFinish(b.Failing.Before.Finished))
}
