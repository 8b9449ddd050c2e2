package catalog

import (
	"context"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Copied is the outcome for one snapshot and one destination.
type Copied struct {
	Name  snapshot.Name `json:"name"`
	To    string        `json:"to"`
	Error string        `json:"error,omitempty"`
}

// Copy copies snapshots unchanged to the stores at the given URLs: the one that refs names,
// or all if refs is empty. It continues after a failed copy. The result is nil if it could
// not begin or was interrupted.
func (c *Catalog) Copy(ctx context.Context, refs []string, of host.Latest, urls []string) ([]Copied, error) {
	targets, err := c.host.WithStores(urls...).Stores()
	if err != nil {
		return nil, err
	}
	names, err := c.choose(ctx, refs, of)
	if err != nil {
		return nil, err
	}
	host.DetectFeatures(ctx, targets)
	results, failed := []Copied{}, errlist.List(nil)
	for _, to := range targets {
		for _, name := range names {
			err := snapshot.Copy(ctx, c.store, to, name, c.trusted)
			results = append(results, Copied{name, to.URL(), errlist.Text(err)})
			failed.Add(err)
			if ctx.Err() != nil {
				return nil, failed.Err()
			}
		}
	}
	return results, failed.Err()
}

func (c *Catalog) choose(ctx context.Context, refs []string, of host.Latest) ([]snapshot.Name, error) {
	if len(refs) == 0 {
		return snapshot.List(ctx, c.store, "")
	}
	found, err := c.host.FindSnapshot(ctx, c.store, refs[0], of, delta.PointInTime{})
	return []snapshot.Name{found.Name}, err
}

// Drain copies the snapshots in the spool to every store of the host, and removes from the
// spool what all of them have. The result is nil if it could not begin.
func (c *Catalog) Drain(ctx context.Context) ([]Copied, error) {
	stores, err := c.host.Stores()
	if err != nil {
		return nil, err
	}
	lock, err := c.host.Lock(ctx, 0)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	deliveries, err := snapshot.Drain(ctx, file.New(c.host.SpoolDir()), stores, c.trusted)
	results := []Copied{}
	for _, d := range deliveries {
		for _, name := range d.Copied {
			results = append(results, Copied{Name: name, To: d.URL})
		}
	}
	return results, err
}
