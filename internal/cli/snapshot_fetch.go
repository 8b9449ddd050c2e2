package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/ops/catalog"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type snapshotFetchOptions struct {
	namedOptions
	identityOptions
	keysOptions
	atOptions
	out string
}

func newSnapshotFetchCommand(s *terminal.Streams) *cobra.Command {
	o := snapshotFetchOptions{}
	c := &cobra.Command{
		Use:   "fetch NAME|latest --identity FILE --out DIR",
		Short: "Decrypt and extract a snapshot into a directory",
		Long: `Fetch a snapshot, check every file against the signed manifest, and extract its
swarm directory to the new directory DIR. The raft log is decrypted and replayed
first, unless it is autolocked and no unlock key is given. DIR contains all secrets
of the swarm. For an encrypted copy, use "snapshot copy".
` + shippedHelp + furthestHelp + exitHelp,
		Example:           "  swarmdr snapshot fetch latest --kit swarmdr-kit.txt --out /root/swarm",
		Args:              oneArg("the name of one snapshot, or latest"),
		ValidArgsFunction: o.completeName,
		RunE: o.catalogRun(s, func(ctx context.Context, cat *catalog.Catalog, args []string) error {
			f, err := cat.Fetch(ctx, args[0], o.Latest, catalog.FetchOptions{Identities: o.Identities, Keys: o.KeySources, At: o.at.PointInTime, Dir: o.out})
			if err != nil {
				return err
			}
			return printFetched(s, f, o.json())
		}),
	}
	addFlags(c, &o.namedOptions, &o.identityOptions, &o.keysOptions, &o.atOptions)
	c.Flags().StringVar(&o.out, "out", "", "the new `DIRECTORY`")
	must(c.MarkFlagRequired("out"))
	return c
}

func printFetched(s *terminal.Streams, f *catalog.Fetched, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, f)
	}
	state := "decrypted and replayed"
	if f.ReplayedTo != nil {
		state += " " + f.ReplayedTo.String()
	}
	if !f.Verified {
		state = "all files match the manifest; the raft log was not decrypted without the unlock key"
	}
	_, err := fmt.Fprintf(s.Out, "%s: extracted to %s, %s\n", f.Name, f.Dir, state)
	return err
}
