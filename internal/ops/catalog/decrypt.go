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

// FetchOptions say what opens a snapshot, and where it goes.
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
// the shipped log.
func (c *Catalog) Fetch(ctx context.Context, ref string, of host.Latest, o FetchOptions) (*Fetched, error) {
	ids, err := requireIdentities(o.Identities)
	if err != nil {
		return nil, err
	}
	keys, err := c.host.UnlockKeys(ctx, o.Keys)
	if err != nil {
		return nil, err
	}
	m, _, err := c.load(ctx, ref, of, o.At)
	if err != nil {
		return nil, err
	}
	r := pitr.Reader{Store: c.store, Identities: ids, Key: keys.ForManifest, Trusted: c.trusted, ScratchDir: filepath.Dir(o.Dir)}
	if len(keys) == 0 {
		r.Key = host.OneKey(unlock.Key{})
	}
	opened, err := r.OpenDirectory(ctx, pitr.Target{Snapshot: m, Latest: ref == snapshot.Latest, At: o.At})
	if err != nil {
		return nil, err
	}
	if opened.Break != nil {
		slog.Warn(opened.Break.Error())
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

// ResealOptions say what opens a snapshot, whom to encrypt it to, and where it goes.
type ResealOptions struct {
	Identities host.Identities
	Recipients host.Recipients
	// PassphraseFile, if set, replaces Recipients.
	PassphraseFile string
	// To are URLs of stores. The first one is used.
	To []string
	// Progress, if set, receives the name of each step.
	Progress func(step string)
}

// Reseal encrypts a snapshot to other recipients, into another store. It returns the new
// manifest and the URL of that store.
func (c *Catalog) Reseal(ctx context.Context, ref string, of host.Latest, o ResealOptions) (m *snapshot.Manifest, url string, err error) {
	r := snapshot.ResealOptions{From: c.store, Tool: "swarmdr " + c.host.Options().Version, Progress: o.Progress}
	if r.With, err = requireIdentities(o.Identities); err != nil {
		return nil, "", err
	}
	if r.Recipients, err = o.Recipients.Parse(c.host.Config, o.PassphraseFile); err != nil {
		return nil, "", err
	}
	if r.To, err = c.host.WithStores(o.To...).Store(); err != nil {
		return nil, "", err
	}
	if r.Signer, err = c.host.Signer(); err != nil {
		return nil, "", err
	}
	if r.ScratchDir, err = c.host.StateDir(); err != nil {
		return nil, "", err
	}
	if r.Manifest, r.SignedBy, err = c.load(ctx, ref, of, delta.PointInTime{}); err != nil {
		return nil, "", err
	}
	m, err = snapshot.Reseal(ctx, r)
	return m, r.To.URL(), err
}

func requireIdentities(from host.Identities) (*snapshot.Identities, error) {
	ids, err := from.Read()
	if ids == nil && err == nil {
		return nil, host.KeyError{Err: host.ErrNoIdentity}
	}
	return ids, err
}
