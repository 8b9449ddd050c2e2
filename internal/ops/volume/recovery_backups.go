package volume

import "slices"

// HasBackupsFor reports whether the last call of Choose has found data or an image for a node, whether or not it
// could decrypt them.
func (r *Recovery) HasBackupsFor(nodeID string) bool {
	return r.HasLeftDataOn(nodeID) || slices.ContainsFunc(r.forecasts, func(f Forecast) bool { return f.NodeID == nodeID && !f.isUnused })
}

// HasLeftDataOn reports whether the last call of Choose has found a service that runs elsewhere without a node's data.
func (r *Recovery) HasLeftDataOn(nodeID string) bool {
	return nodeID != "" && slices.ContainsFunc(r.forecasts, func(f Forecast) bool { return f.movedFrom == nodeID })
}
