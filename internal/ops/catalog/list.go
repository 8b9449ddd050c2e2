package catalog

import (
	"context"
	"maps"
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Entries lists the snapshots that have a manifest and whose names begin with prefix.
func (c *Catalog) Entries(ctx context.Context, prefix string) ([]snapshot.Entry, error) {
	entries, err := snapshot.Entries(ctx, c.store, prefix)
	return slices.DeleteFunc(entries, func(e snapshot.Entry) bool { return !e.Manifest }), err
}

// Manifests returns the manifests that can be loaded, and the errors of the others: a
// damaged or forged one must not hide the rest.
func (c *Catalog) Manifests(ctx context.Context, entries []snapshot.Entry) (manifests []*snapshot.Manifest, err error) {
	var names []snapshot.Name
	for _, e := range entries {
		names = append(names, e.Name)
	}
	var failed errlist.List
	for _, l := range snapshot.LoadAll(ctx, c.store, names, c.trusted) {
		if failed.Add(l.Err); l.Err == nil {
			manifests = append(manifests, l.Manifest)
		}
	}
	return manifests, failed.Err()
}

// Hostnames maps node IDs to host names. It reads one manifest per node.
func (c *Catalog) Hostnames(ctx context.Context, entries []snapshot.Entry) map[string]string {
	newest, hosts := map[string]snapshot.Name{}, map[string]string{}
	for _, e := range entries {
		newest[e.Name.Node()] = max(newest[e.Name.Node()], e.Name)
	}
	for _, l := range snapshot.LoadAll(ctx, c.store, slices.Collect(maps.Values(newest)), c.trusted) {
		if l.Err == nil {
			hosts[l.Name.Node()] = l.Manifest.Hostname
		}
	}
	return hosts
}

// Chains has the gapless runs of deltas of each cluster, oldest first.
type Chains map[string][]delta.Span

// Chains lists the shipped log of the clusters that have entries.
func (c *Catalog) Chains(ctx context.Context, entries []snapshot.Entry) (Chains, error) {
	all := Chains{}
	for i, e := range entries {
		cluster := e.Name.Cluster()
		if i > 0 && entries[i-1].Name.Cluster() == cluster {
			continue
		}
		spans, err := delta.Spans(ctx, c.store, cluster)
		if err != nil {
			return nil, err
		}
		if len(spans) > 0 {
			all[cluster] = spans
		}
	}
	return all, nil
}

// After returns the first chain that ends after a snapshot was taken, or nil.
func (c Chains) After(name snapshot.Name) *delta.Span {
	for _, span := range c[name.Cluster()] {
		if !span.Until.Before(name.Time()) {
			return &span
		}
	}
	return nil
}
