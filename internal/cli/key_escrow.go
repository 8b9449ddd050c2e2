package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

type keyEscrowOptions struct {
	hostOptions
	recipientOptions
	outOption
	outputOptions
	dir     string
	confirm bool
}

func newKeyEscrowCommand(s *terminal.Streams) *cobra.Command {
	o := keyEscrowOptions{}
	c := &cobra.Command{
		Use:   "escrow",
		Short: "Encrypt the unlock key to age recipients, in a new file",
		Long: `Encrypt the swarm's unlock key to age recipients, in a new file (0600, never
overwritten), and read the file back. If --out is a directory, the file is named
after the key's fingerprint. Anyone with a recipient's identity can decrypt it with
` + "`swarmdr key open`" + `, or without swarmdr, with age -d -i identity.txt FILE. Both print
the key as Docker does. Nobody else can decrypt it, this host included.

swarmdr asks the running swarm for the key, as docker swarm unlock-key does. A key
from --unlock-key-file or --unlock-key-command is accepted only if it is the swarm's
key, or if it decrypts the node key of this manager or of --dir. Use --dir to escrow
the key of an older copy.

The file is recorded, under the key's fingerprint, in the history in the state
directory.

A file on a manager is lost with that manager. Once you keep the current key or its
escrow elsewhere, run the command again with --confirm-copy. That writes no escrow,
and silences the warning of "swarmdr status" until the next rotation. Add
--unlock-key-file to verify your copy.
` + exitHelp,
		Example: `  swarmdr key escrow --out /root/unlock-key.age
  swarmdr key escrow --unlock-key-file /root/old.key --dir /mnt/copy/swarm --out /root/old-key.age`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, o.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			if o.confirm {
				return o.confirmCopy(ctx, s, h)
			}
			e, err := keys.Escrow(ctx, h, keys.EscrowOptions{Recipients: o.Recipients, Out: o.out, Dir: o.dir})
			if err != nil {
				return err
			}
			if o.json() {
				return terminal.WriteJSON(s.Out, e)
			}
			_, err = fmt.Fprintf(s.Out, "%s: the unlock key %s, encrypted to %s and read back\n  %s\n", e.File, e.Fingerprint, words.Count(len(e.Recipients), "recipient", "recipients"), e.VerifiedBy)
			return err
		}),
	}
	o.hostOptions.AddFlags(c, withEngine|withKey)
	addFlags(c, &o.recipientOptions, &o.outOption, &o.outputOptions)
	c.Flags().StringVar(&o.dir, "dir", "", "swarm `DIRECTORY` that the given key must unlock (default: this manager's)")
	c.Flags().BoolVar(&o.confirm, "confirm-copy", false, "record that you keep a copy of the current key off the managers")
	for _, other := range []string{"out", "dir", "recipient", "recipients-file"} {
		c.MarkFlagsMutuallyExclusive("confirm-copy", other)
	}
	return c
}

func (o *keyEscrowOptions) confirmCopy(ctx context.Context, s *terminal.Streams, h *host.Host) error {
	confirmed, err := keys.ConfirmCopy(ctx, h)
	if err != nil {
		return err
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, confirmed)
	}
	_, err = fmt.Fprintf(s.Out, "Recorded that you keep the unlock key %s off the managers. Confirm again after each rotation.\n", confirmed.Fingerprint)
	return err
}

func (o *keyEscrowOptions) Validate() error {
	if o.out == "" && !o.confirm {
		return usagef("--out is required: name the file for the escrow")
	}
	return o.outputOptions.Validate()
}
