package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// sourceOptions choose what to read: this manager's swarm directory, another directory
// or a snapshot.
type sourceOptions struct {
	configOptions
	dockerHostOptions
	keyOptions
	storeOptions
	identityOptions
	latestOptions
	dir, snapshot string
	// shippedTo is how far to replay shipped entries; nil reads only the snapshot.
	shippedTo *moment
	anyDelta  bool // see replay.Reader.AnySigner
}

func (o *sourceOptions) AddFlags(c *cobra.Command) {
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	o.keyOptions.AddFlags(c)
	o.storeOptions.AddFlags(c)
	o.identityOptions.AddFlags(c)
	o.latestOptions.AddFlags(c)
	c.Flags().StringVar(&o.dir, "dir", "", "read this swarm `DIRECTORY` (default: that of this manager)")
	c.Flags().StringVar(&o.snapshot, "snapshot", "", "read the snapshot of this `NAME`, or latest")
	c.MarkFlagsMutuallyExclusive("dir", "snapshot")
}

func (o *sourceOptions) openSource(ctx context.Context) (*swarmdir.Source, error) {
	cfg, err := o.Load()
	if err != nil {
		return nil, err
	}
	key, err := o.keyOptions.Read(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if o.snapshot != "" {
		return o.openSnapshot(ctx, cfg, key)
	}
	dir, err := thisDir(ctx, cfg, o.Resolve(cfg), o.dir)
	if err != nil {
		return nil, err
	}
	return swarmdir.Open(dir, key)
}

func (o *sourceOptions) openSnapshot(ctx context.Context, cfg config.Config, key unlock.Key) (*swarmdir.Source, error) {
	opened, err := o.snapshotRef(key).Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	logWarnings(opened.Warnings())
	return &swarmdir.Source{FS: opened, Key: key, Extended: opened.Log}, nil
}

func (o *sourceOptions) snapshotRef(key unlock.Key) *host.SnapshotRef {
	ref := &host.SnapshotRef{Name: o.snapshot, Stores: o.Stores, Identities: o.Identities, Latest: o.Latest, Key: key, AnySigner: o.anyDelta}
	if o.shippedTo != nil {
		ref.Shipped, ref.At = true, o.shippedTo.inDeltas()
	}
	return ref
}

// readKey reads the unlock key again, and the configuration that may name it.
func (o *sourceOptions) readKey(ctx context.Context) (unlock.Key, error) {
	cfg, err := o.Load()
	if err != nil {
		return unlock.Key{}, err
	}
	return o.keyOptions.Read(ctx, cfg)
}

// thisDir returns dir, or this manager's swarm directory if dir is empty.
func thisDir(ctx context.Context, cfg config.Config, dockerHost, dir string) (string, error) {
	if dir != "" {
		return dir, nil
	}
	return host.SwarmDir(ctx, cfg, dockerHost)
}

// closeAfter closes the source, and keeps err.
func closeAfter(s *swarmdir.Source, err error) error { return errors.Join(err, s.Close()) }
