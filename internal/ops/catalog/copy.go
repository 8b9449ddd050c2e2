package catalog

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Copied is the outcome for one snapshot and one destination. The last snapshot of a timeline also has
// the outcome for the shipped log: Deltas counts the deltas that are in the destination now.
type Copied struct {
	Name   snapshot.Name `json:"name"`
	To     string        `json:"to"`
	Deltas int           `json:"deltas,omitempty"`
	Error  string        `json:"error,omitempty"`
	// KitRecords counts the records of the recovery kit, with the last snapshot of a destination.
	KitRecords int `json:"kit_records,omitempty"`
	// VolumeBackups counts the backups of volumes that are in the destination now, with the same snapshot.
	VolumeBackups int `json:"volume_backups,omitempty"`

	isProtected bool
}

// Copy copies snapshots unchanged to the stores at the given URLs: the snapshot that refs names, or
// all if refs is empty. The shipped log and the backups of volumes are included for all snapshots and
// for snapshot.Latest. A protected snapshot takes its own data along. It continues after a failed copy. The records of the recovery kit are always included. The result is
// nil if it could not begin or was interrupted.
func (c *Catalog) Copy(ctx context.Context, refs []string, of host.Latest, urls []string) ([]Copied, error) {
	return repeatAfterPrune(ctx, func() ([]Copied, error) { return c.copyOnce(ctx, refs, of, urls) })
}

// repeatAfterPrune resumes a copy with new listings if a listed object has vanished. What has replaced that object
// is then copied instead. If the same error returns, the object is lost.
func repeatAfterPrune[T any](ctx context.Context, pass func() (T, error)) (result T, err error) {
	const maxPasses = 6
	previous := ""
	for range maxPasses {
		result, err = pass()
		if !errors.Is(err, snapshot.ErrNotExist) || err.Error() == previous || ctx.Err() != nil {
			break
		}
		previous = err.Error()
		slog.Info("an object is missing, so the source is listed again", "err", err)
	}
	return result, err
}

func (c *Catalog) copyOnce(ctx context.Context, refs []string, of host.Latest, urls []string) ([]Copied, error) {
	targets, err := c.host.WithTargets(urls...).Stores()
	if err != nil {
		return nil, err
	}
	parts, err := c.choose(ctx, refs, of)
	if err != nil {
		return nil, err
	}
	host.DetectFeatures(ctx, targets)
	results := []Copied{}
	failed := errlist.List(nil)
	for _, to := range targets {
		copied, err := c.transfer(ctx, parts, to,
			func(ctx context.Context, name snapshot.Name) error {
				c.Progress("copy " + string(name) + " to " + to.URL())
				return snapshot.Copy(ctx, c.store, to, name, c.trusted)
			},
			func(ctx context.Context, p part) (int, error) {
				return delta.Copy(ctx, delta.CopyOptions{From: c.store, To: to, Base: p.base(), Trusted: c.trusted})
			})
		failed.Add(err)
		if copied == nil {
			return nil, failed.Err()
		}
		for _, cluster := range clustersOf(copied) {
			n, err := kit.Copy(ctx, c.store, to, cluster)
			copied[len(copied)-1].KitRecords += n
			failed.Add(err)
		}
		failed.Add(c.copyVolumes(ctx, refs, copied, volumes.CopyOptions{To: to}))
		results = append(results, copied...)
	}
	return results, failed.Err()
}

// copyVolumes adds the number of backups to the last result, or warns that it has left some behind.
func (c *Catalog) copyVolumes(ctx context.Context, refs []string, copied []Copied, o volumes.CopyOptions) (failed error) {
	o.From = c.store
	o.Trusted = c.trusted
	o.Signer = c.host.Signer
	o.Progress = c.Progress
	isWhole := len(refs) == 0 || refs[0] == snapshot.Latest
	if !isWhole && copied[0].isProtected {
		o.At = copied[0].Name.Time()
	}
	for _, o.Cluster = range clustersOf(copied) {
		if o.Recipients == nil {
			o.Signer = sync.OnceValues(func() (string, error) { return c.trustedSigner(ctx, o.To, o.Cluster) })
		}
		if !c.SkipVolumes && (isWhole || !o.At.IsZero()) {
			n, err := volumes.Copy(ctx, o)
			copied[len(copied)-1].VolumeBackups += n
			failed = errors.Join(failed, err)
		} else if index, err := volumes.Read(ctx, []snapshot.Store{c.store}, o.Cluster, nil); err != nil || !index.IsEmpty() {
			slog.Warn("the backups of volumes are not copied. They are included with latest, with --all and with a protected snapshot, unless you pass --no-volumes")
		}
	}
	return failed
}

func clustersOf(copied []Copied) (clusters []string) {
	for _, one := range copied {
		if one.Error == "" && !slices.Contains(clusters, one.Name.Cluster()) {
			clusters = append(clusters, one.Name.Cluster())
		}
	}
	return clusters
}

// part is a group of snapshots that are copied together.
type part struct {
	names []snapshot.Name
	// bases are their manifests, oldest first, if the deltas of their timeline go with them.
	bases []*snapshot.Manifest
}

// base returns the snapshot that needs the most deltas.
func (p part) base() *snapshot.Manifest {
	return slices.MinFunc(p.bases, func(a, b *snapshot.Manifest) int { return cmp.Compare(a.Contents.Commit, b.Contents.Commit) })
}

// transfer stores each part in a destination, its snapshots and their keep markers before its deltas.
// The result is nil if it could not begin or was interrupted.
func (c *Catalog) transfer(ctx context.Context, parts []part, to snapshot.Store, one func(context.Context, snapshot.Name) error, deltas func(context.Context, part) (int, error)) ([]Copied, error) {
	markers, err := snapshot.Protections(ctx, c.store, "")
	if errors.Is(err, snapshot.ErrStore) { // a malformed marker still protects
		return nil, err
	}
	results := []Copied{}
	failed := errlist.List(nil)
	for _, p := range parts {
		hasBase := false
		for i, name := range p.names {
			r := Copied{Name: name, To: to.URL()}
			err := one(ctx, name)
			hasBase = hasBase || err == nil
			if m := slices.IndexFunc(markers, func(m snapshot.Marker) bool { return m.Name == name }); m >= 0 && err == nil {
				err = snapshot.CopyMarker(ctx, to, markers[m])
				r.isProtected = true
			}
			if hasBase && len(p.bases) > 0 && i == len(p.names)-1 {
				c.Progress("copy the shipped log of its timeline, if any")
				var logErr error
				r.Deltas, logErr = deltas(ctx, p)
				if logErr == nil { // if the base has expired, the listing may have lacked the deltas that follow it
					_, _, logErr = snapshot.Load(ctx, c.store, p.base().Name, c.trusted)
				}
				err = errors.Join(err, logErr)
			}
			r.Error = errlist.Text(err)
			results = append(results, r)
			failed.Add(err)
			if ctx.Err() != nil {
				return nil, cmp.Or(failed.Err(), ctx.Err())
			}
		}
	}
	return results, failed.Err()
}

func (c *Catalog) choose(ctx context.Context, refs []string, of host.Latest) ([]part, error) {
	if len(refs) == 0 {
		return c.chooseAll(ctx)
	}
	m, _, err := c.load(ctx, refs[0], of, delta.PointInTime{})
	if err != nil {
		return nil, err
	}
	p := part{names: []snapshot.Name{m.Name}}
	if refs[0] == snapshot.Latest {
		p.bases = []*snapshot.Manifest{m}
	}
	return []part{p}, nil
}

// chooseAll returns the snapshots that are not good, and then the timelines in the order of their last
// writes: delta.History.Latest also compares when a store received them.
func (c *Catalog) chooseAll(ctx context.Context) ([]part, error) {
	l, err := c.List(ctx, "", true)
	if err != nil {
		return nil, err
	}
	for _, text := range l.Warnings {
		slog.Warn(text)
	}
	slices.SortStableFunc(l.Timelines, func(a, b *Timeline) int { return a.Until.Compare(b.Until) })
	parts := []part{{}}
	good := map[snapshot.Name]bool{}
	for _, t := range l.Timelines {
		p := part{bases: t.Snapshots}
		for _, m := range t.Snapshots {
			p.names, good[m.Name] = append(p.names, m.Name), true
		}
		parts = append(parts, p)
	}
	for _, e := range l.Entries {
		if !good[e.Name] {
			parts[0].names = append(parts[0].names, e.Name)
		}
	}
	return parts, nil
}

// Drain copies the snapshots in the spool to every store of the host, and removes from the
// spool what all of them have. The result is nil if it could not begin.
func (c *Catalog) Drain(ctx context.Context) ([]Copied, error) {
	stores, err := c.host.Stores()
	if err != nil {
		return nil, err
	}
	if _, err := c.host.StateDir(); err != nil {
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
