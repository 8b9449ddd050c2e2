package workload

import "github.com/swarmdr/swarmdr/internal/sys/remedy"

// DataRemedies are the remedies that depend on the backups of a service. Each is empty unless it applies.
type DataRemedies struct {
	// Policy replaces a lost policy.
	Policy remedy.Remedy `json:"policy,omitempty"`
	// Move leads to the data that the service has left on another host.
	Move remedy.Remedy `json:"move,omitempty"`
	// Restore is a clause with the commands that replace suspect, moved or unverified data.
	Restore remedy.Remedy `json:"restore,omitempty"`
	// Remount comes in place of Restore if the service only has to mount its old data again.
	Remount remedy.Remedy `json:"remount,omitempty"`
	// Shrink is a clause with the command that keeps the same mounts from making a backup suspect again.
	Shrink remedy.Remedy `json:"shrink,omitempty"`
	// Failing is for the data of tasks that keep failing. The likely Reason and the remedy for that Cause come before it.
	Failing remedy.Remedy `json:"failing,omitempty"`
	Reason  string        `json:"reason,omitempty"`
	Cause   remedy.Remedy `json:"cause,omitempty"`
}
