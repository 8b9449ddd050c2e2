package cli

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// sourceOptions choose what to read: this manager's swarm directory, another directory
// or a snapshot.
type sourceOptions struct {
	hostOptions
	identityOptions
	latestOptions
	dir, snapshot string
}

func (o *sourceOptions) AddFlags(c *cobra.Command) {
	o.hostOptions.AddFlags(c, withEngine|withKey|withStores|withKit)
	addFlags(c, &o.identityOptions, &o.latestOptions)
	c.Flags().StringVar(&o.dir, "dir", "", "read this swarm `DIRECTORY` (default: this manager's)")
	c.Flags().StringVar(&o.snapshot, "snapshot", "", "read the snapshot of this `NAME`, or latest")
	c.MarkFlagsMutuallyExclusive("dir", "snapshot")
	validate := c.PreRunE
	c.PreRunE = func(c *cobra.Command, args []string) error {
		if o.kitFile != "" && o.dir == "" {
			o.snapshot = cmp.Or(o.snapshot, snapshot.Latest)
		}
		if o.Timeline != "" && o.snapshot == "" {
			return errTimelineWithoutSnapshot
		}
		if validate == nil {
			return nil
		}
		return validate(c, args)
	}
}

func (o *sourceOptions) source() host.Source { return o.sourceAt(delta.PointInTime{}) }

func (o *sourceOptions) sourceAt(at delta.PointInTime) host.Source {
	return host.Source{Dir: o.dir, SnapshotRef: host.SnapshotRef{Name: o.snapshot, Identities: o.Identities, Latest: o.Latest, At: at}}
}
