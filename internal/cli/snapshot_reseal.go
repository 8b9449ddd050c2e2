package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/ops/catalog"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type snapshotResealOptions struct {
	namedOptions
	identityOptions
	sealOptions
	to []string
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
		ValidArgsFunction: o.completeName,
		RunE: o.catalogRun(s, func(ctx context.Context, cat *catalog.Catalog, args []string) error {
			m, url, err := cat.Reseal(ctx, args[0], o.Latest, catalog.ResealOptions{
				Identities: o.Identities, Recipients: o.Recipients, PassphraseFile: o.passphrase, To: o.to, Progress: s.Progress(),
			})
			if err != nil {
				return err
			}
			if o.json() {
				return terminal.WriteJSON(s.Out, m)
			}
			_, err = fmt.Fprintf(s.Out, "%s: sealed again and stored in %s, read back\n", m.Name, url)
			return err
		}),
	}
	addFlags(c, &o.namedOptions, &o.identityOptions, &o.sealOptions)
	c.Flags().StringArrayVar(&o.to, "to", nil, "`URL` of the store for the new one")
	must(c.MarkFlagRequired("to"))
	return c
}
