package catalog

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// FetchOptions specify the keys that decrypt a snapshot, and its destination.
type FetchOptions struct {
	Identities host.Identities
	Keys       host.KeySources
	// At, if set, is how far to replay the shipped log.
	At delta.PointInTime
	// Dir must not exist.
	Dir string
}

// Fetched is a snapshot that was written to a directory. Verified is false if its log is
// autolocked and no unlock key was given.
type Fetched struct {
	Name     snapshot.Name `json:"name"`
	Dir      string        `json:"dir"`
	Verified bool          `json:"proven"`
	// ReplayedTo is nil if the directory is the snapshot alone.
	ReplayedTo *snapshot.Replayed `json:"replayed_to,omitempty"`
}

// Fetch writes the swarm directory in a snapshot to o.Dir. For snapshot.Latest it includes
// the shipped log, from the store that reaches furthest.
func (c *Catalog) Fetch(ctx context.Context, ref string, of host.Latest, o FetchOptions) (*Fetched, error) {
	ids, err := c.requireIdentities(o.Identities)
	if err != nil {
		return nil, err
	}
	keys, err := c.host.UnlockKeys(ctx, o.Keys)
	if err != nil {
		return nil, err
	}
	r := pitr.Reader{Identities: ids, Key: keys.ForManifest, Trusted: c.trusted, ScratchDir: filepath.Dir(o.Dir)}
	if keys.IsEmpty() {
		r.Key = c.host.KeyChooser(unlock.Key{})
	}
	opened, err := c.host.OpenFurthest(ctx, r, host.SnapshotRef{Name: ref, Latest: of, At: o.At, Shipped: true, Directory: true})
	if err != nil {
		return nil, err
	}
	if err := opened.Apply(); err != nil {
		return nil, errors.Join(err, opened.Close())
	}
	for _, text := range opened.Warnings() {
		slog.Warn(text)
	}
	readable := !opened.Manifest.Contents.Autolock || !opened.Key.IsZero()
	if readable {
		err = snapshot.VerifyContents(opened, opened.Manifest, opened.Key)
	}
	if err == nil {
		err = opened.Extract(ctx, o.Dir)
	}
	if err := errors.Join(err, opened.Close()); err != nil {
		return nil, err
	}
	return &Fetched{opened.Manifest.Name, o.Dir, readable, opened.Replayed}, nil
}

func (c *Catalog) requireIdentities(from host.Identities) (*snapshot.Identities, error) {
	ids, err := c.host.Identities(from)
	if ids == nil && err == nil {
		return nil, host.KeyError{Err: host.ErrNoIdentity}
	}
	return ids, err
}
