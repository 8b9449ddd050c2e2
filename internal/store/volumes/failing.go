package volumes

import (
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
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
	// From and Mounts limit its restore, as in a workload.RestoreCommand.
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

// FailingRemedy returns a sentence without its period. b.Failing must be set.
func (b *Backup) FailingRemedy() string {
	before := b.Failing.Before
	if before.Name == "" {
		return "No backup from before the failures is known"
	}
	command := workload.RestoreCommand{Service: b.Service, At: before.Finished, From: before.From, Mounts: before.Mounts}
	return fmt.Sprintf("If the data is damaged, restore the last backup before the failures, from %s: %s", describeFinish(before.Finished), command.String())
}

// FailingCaution is one of the Cautions if WasFailing. b.Failing must be set.
func (b *Backup) FailingCaution() string {
	return "The backup was made while the tasks of the service were failing. " + b.FailingRemedy() + "."
}
