package workload

import (
	"slices"
	"time"
)

// DataAction is what a recovery does with data.
type DataAction string

// The actions of a recovery.
const (
	// Keep means that the node's host has the data.
	Keep DataAction = "keep"
	// Restore is the promise to restore the backup, unless the old host returns with the data.
	Restore DataAction = "restore"
	// CheckOnReturn means that no backup is usable, and that the host may have the data.
	CheckOnReturn DataAction = "check on return"
	// StayHeld means that the service does not start until the operator supplies the data.
	StayHeld DataAction = "stay held"
	// LeaveInBackup means that no host gets the data. It may have no backup.
	LeaveInBackup DataAction = "leave in backup"
	// ReportMove means that Swarm has started the service on this node, without the data of a lost one.
	ReportMove DataAction = "report move"
)

// Fate is what a recovery does with one service's data on one old node.
type Fate struct {
	Placed
	// Home lists the data that no task uses only if the host was asked for it.
	Home Home
	// Missing is the data that the node's host lacks, whatever files appear there during the run. Unchecked could not
	// be looked up.
	Missing, Unchecked []Data
	// Held means that the service may not start on the node until the data is found or restored.
	Held bool
	// Backup is empty if none is usable. HasBackup also counts one that the recovery has no key for.
	Backup    string
	HasBackup bool
	// MovedFrom is the name of the node that the service has left. MovedAt is zero unless the tasks show the move.
	MovedFrom string
	MovedAt   time.Time
	// Replaces means that the restore renames and keeps what a moved service has written.
	Replaces bool
	Action   DataAction
}

// IsPresent reports whether the host was seen to have d, or is left alone.
func (f Fate) IsPresent(d Data) bool {
	return slices.Contains(f.Home.Data, d) && !slices.Contains(f.Missing, d) && !slices.Contains(f.Unchecked, d)
}

// DescribeKept returns the sentence for data that needs no restore.
func DescribeKept(hostname string, data []Data) string {
	return "The backup was not restored, because " + hostname + " already has " + listData(data) + "."
}

// Fates are the fates of all data in a recovery.
type Fates []Fate

// Of returns the zero value if the service has no data on the node.
func (all Fates) Of(service, nodeID string) Fate {
	if i := slices.IndexFunc(all, func(f Fate) bool { return f.Placed == Placed{service, nodeID} }); i >= 0 {
		return all[i]
	}
	return Fate{}
}

// Promised returns the data of an old node that only a restore can supply, for any service.
func (all Fates) Promised(nodeID string) (data []Data) {
	for _, f := range all {
		if f.Action == Restore && f.NodeID == nodeID {
			data = append(data, f.Missing...)
		}
	}
	return data
}
