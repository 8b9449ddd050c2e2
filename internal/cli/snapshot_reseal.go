package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

type snapshotResealOptions struct {
	namedOptions
	identityOptions
	sealOptions
	to storeOptions
}

func newSnapshotResealCommand(s *terminal.Streams) *cobra.Command {
	o := snapshotResealOptions{}
	c := &cobra.Command{
		Use:   "reseal NAME|latest --identity FILE --to URL",
		Short: "Seal a snapshot to other recipients, into another store",
		Long: `Open a snapshot and seal it to other recipients, under the same name, in another
store or below another prefix. The original stays: remove it with
snapshot expire, or the store's own means, once the new one has verified.
` + exitHelp,
		Example:           "  swarmdr snapshot reseal latest -i /root/old-identity.txt -R /etc/swarmdr/recipients.txt --to file:///mnt/backup/resealed",
		Args:              oneArg("the name of one snapshot, or latest"),
		ValidArgsFunction: completeName(&o.snapshotOptions),
		RunE:              func(c *cobra.Command, args []string) error { return runSnapshotReseal(c.Context(), s, &o, args[0]) },
	}
	o.namedOptions.AddFlags(c)
	o.identityOptions.AddFlags(c)
	o.sealOptions.AddFlags(c)
	c.Flags().StringArrayVar(&o.to.URLs, "to", nil, "`URL` of the store for the new one")
	must(c.MarkFlagRequired("to"))
	return c
}

func runSnapshotReseal(ctx context.Context, s *terminal.Streams, o *snapshotResealOptions, ref string) error {
	lib, err := o.openLibrary()
	if err != nil {
		return err
	}
	r, err := o.options(s, lib)
	if err != nil {
		return err
	}
	l, err := lib.find(ctx, ref, o.latestOptions)
	if err != nil {
		return err
	}
	r.Manifest, r.SignedBy = l.Manifest, l.SignedBy
	m, err := snapshot.Reseal(ctx, r)
	if err != nil {
		return err
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, m)
	}
	_, err = fmt.Fprintf(s.Out, "%s: sealed again and stored in %s, read back\n", m.Name, r.To.URL())
	return err
}

// options reads everything but the manifest.
func (o *snapshotResealOptions) options(s *terminal.Streams, lib *library) (r snapshot.ResealOptions, err error) {
	r = snapshot.ResealOptions{From: lib.Store, Tool: "swarmdr " + version, Progress: s.Progress()}
	if r.With, err = o.identityOptions.Read(); err != nil {
		return r, err
	}
	if r.With == nil {
		return r, host.KeyError{Err: host.ErrNoIdentity}
	}
	if r.Recipients, err = o.recipients(lib.cfg); err != nil {
		return r, err
	}
	if r.To, err = o.to.Open(lib.cfg); err != nil {
		return r, err
	}
	if r.Signer, err = host.Signer(lib.cfg); err != nil {
		return r, err
	}
	r.ScratchDir, err = host.StateDir(lib.cfg)
	return r, err
}
