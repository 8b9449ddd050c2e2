package volume

import "slices"

// HasBackupsFor reports whether the last call of Choose has found data or an image for a node, whether or not it
// could decrypt them.
func (r *Recovery) HasBackupsFor(nodeID string) bool {
	return slices.ContainsFunc(r.forecasts, func(f Forecast) bool { return f.NodeID == nodeID && !f.isUnused })
}
