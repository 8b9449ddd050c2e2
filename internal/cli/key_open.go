package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

type keyOpenOptions struct {
	hostOptions
	identityOptions
	outputOptions
	fingerprint string
	reveal      bool
}

func newKeyOpenCommand(s *terminal.Streams) *cobra.Command {
	o := keyOpenOptions{}
	c := &cobra.Command{
		Use:   "open [FILE]",
		Short: "Print an unlock key from its escrow, or from the records of a recovery kit",
		Long: `Decrypt the FILE that ` + "`swarmdr key escrow`" + ` wrote, and print the unlock key for
another program to read. Printing to a terminal requires --reveal. age -d -i does
the same.

With --kit instead of FILE, print the stored unlock key of the latest snapshot, or the
one that --fingerprint names.

Other commands read it with --unlock-key-command, to keep the key off the disk:

  --unlock-key-command 'swarmdr key open unlock-key.age -i swarmdr-kit.txt'
` + exitHelp,
		Example: `  swarmdr key open unlock-key.age -i swarmdr-kit.txt
  swarmdr key open unlock-key.age -i swarmdr-kit.txt -o json
  swarmdr key open --kit swarmdr-kit.txt`,
		Args: func(c *cobra.Command, args []string) error {
			switch {
			case o.kitFile != "" && len(args) > 0:
				return usagef("give FILE or --kit, not both: --identity also takes a kit")
			case o.kitFile != "":
				return nil
			case o.fingerprint != "":
				return usagef("--fingerprint needs --kit")
			}
			return oneArg("FILE")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.outputOptions.Validate(); err != nil {
				return err
			}
			return runKeyOpen(c.Context(), s, args, &o)
		},
	}
	o.hostOptions.AddFlags(c, withStores|withKit)
	addFlags(c, &o.identityOptions, &o.outputOptions)
	c.Flags().StringVar(&o.fingerprint, "fingerprint", "", "`FINGERPRINT` of the stored key, as snapshot show prints it (default: the latest snapshot's key)")
	c.Flags().BoolVar(&o.reveal, "reveal", false, "show secrets instead of (redacted)")
	return c
}

var errOnTerminal = errors.New("the key is not shown on a terminal")

func runKeyOpen(ctx context.Context, s *terminal.Streams, args []string, o *keyOpenOptions) (err error) {
	if s.OutIsTerminal() && !o.reveal {
		return errOnTerminal
	}
	var key unlock.Key
	if o.kitFile != "" {
		key, err = o.storedKey(ctx, s)
	} else {
		key, err = o.openEscrow(args[0])
	}
	if err != nil {
		return err
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, map[string]string{"unlock_key": key.Reveal(), "fingerprint": key.Fingerprint()})
	}
	_, err = fmt.Fprintln(s.Out, key.Reveal())
	return err
}

func (o *keyOpenOptions) storedKey(ctx context.Context, s *terminal.Streams) (unlock.Key, error) {
	h, err := o.openHost(ctx, s)
	if err != nil {
		return unlock.Key{}, err
	}
	defer h.Close()
	return keys.Stored(ctx, h, o.fingerprint)
}

func (o *keyOpenOptions) openEscrow(path string) (key unlock.Key, err error) {
	ids, err := o.Read()
	if err != nil {
		return key, err
	}
	if ids == nil {
		return key, host.KeyError{Err: host.ErrNoIdentity}
	}
	file, err := textfile.Read(path)
	if err != nil {
		return key, fmt.Errorf("read escrow: %w", err)
	}
	if key, err = ids.OpenEscrow(file); err != nil {
		return key, fmt.Errorf("open %s: %w", path, err)
	}
	return key, nil
}
