package restore

import (
	"maps"
	"slices"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// HasBackupsFor reports whether the last call of Choose has found data or an image for a node, whether or not it
// could decrypt them.
func (r *Recovery) HasBackupsFor(nodeID string) bool {
	return r.HasLeftDataOn(nodeID) || slices.ContainsFunc(r.forecasts, func(f Forecast) bool { return f.NodeID == nodeID && !f.isUnused })
}

// HasLeftDataOn reports whether the last call of Choose has found a service that runs elsewhere without a node's data.
func (r *Recovery) HasLeftDataOn(nodeID string) bool {
	return nodeID != "" && slices.ContainsFunc(r.forecasts, func(f Forecast) bool { return f.movedFrom == nodeID })
}

// HasLostShare reports whether the last call of Choose has found a share without the data of its backups.
func (r *Recovery) HasLostShare() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(r.shares)), recovery.ShareChecks.HasLoss)
}
