package host

import "context"

// ClusterID returns the ID of this host's cluster, or "" if it is not known.
func (h *Host) ClusterID(ctx context.Context) string { return (&Latest{}).ClusterHere(ctx, h.Config) }
