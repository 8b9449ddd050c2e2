package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

const (
	separateKeyUsage    = "do not store the unlock key: a recovery then needs the kit and your own copy of the current key"
	kitCredentialsUsage = "`FILE` with read-only credentials of the bucket for the kit, or none (default: the managers' credentials)"
)

// kitOptions name a recovery kit.
type kitOptions struct {
	kitFile, kitPassphraseFile string
	flags                      *pflag.FlagSet
	// typedPassphrase is kept for a dialogue, which reads the kit several times.
	typedPassphrase []byte
}

func (o *kitOptions) addKitFlags(c *cobra.Command) {
	o.flags = c.Flags()
	o.flags.StringVar(&o.kitFile, "kit", "", "recovery kit `FILE`; it supplies the stores, the identity, the trusted signers and the unlock keys")
	o.flags.StringVar(&o.kitPassphraseFile, "kit-passphrase-file", "", "`FILE` that contains the passphrase of the kit (default: ask on the terminal)")
}

// kit includes the command's --identity, if it has that flag.
func (o *kitOptions) kit(s *terminal.Streams) host.KitOptions {
	k := host.KitOptions{File: o.kitFile}
	if o.flags == nil {
		return k
	}
	k.Identities.Files, _ = o.flags.GetStringArray("identity")
	k.Identities.Passphrase, _ = o.flags.GetString("identity-passphrase-file")
	switch {
	case o.kitPassphraseFile != "":
		k.Passphrase = o.readKitPassphrase
	case s.IsInteractive():
		k.Passphrase = func() (_ []byte, err error) {
			if o.typedPassphrase == nil {
				o.typedPassphrase, err = s.AskSecret("Passphrase of the recovery kit")
			}
			return slices.Clone(o.typedPassphrase), err
		}
	}
	return k
}

// readKitPassphrase returns nil without a file.
func (o *kitOptions) readKitPassphrase() ([]byte, error) {
	if o.kitPassphraseFile == "" {
		return nil, nil
	}
	secret, err := textfile.Read(o.kitPassphraseFile)
	if err != nil {
		return nil, host.KeyError{Err: fmt.Errorf("read the passphrase of the kit: %w", err)}
	}
	return append([]byte{}, secret...), nil // an empty file is an error later, and not a kit without a passphrase
}
