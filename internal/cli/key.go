package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func newKeyCommand(s *terminal.Streams) *cobra.Command {
	return group("key", "Manage unlock keys and encryption identities",
		newKeyCheckCommand(s),
		newKeyUnlockCommand(s),
		newKeyRotateCommand(s),
		newKeyEscrowCommand(s),
		newKeyOpenCommand(s),
		newKeyStripCommand(s),
		newKeyNewCommand(s),
	)
}

func newKeyNewCommand(s *terminal.Streams) *cobra.Command {
	out := outputOptions{}
	hybrid := false
	c := &cobra.Command{
		Use:   "new FILE",
		Short: "Generate an age identity, and print its recipient",
		Long: `Generate an age identity in FILE (0600, never overwritten), and print its recipient.

Give the recipient to the managers. They can encrypt to it, but cannot decrypt. Keep
two copies of the identity off the managers. Without it, no snapshot can be
decrypted.
` + exitHelp,
		Example: `  swarmdr key new identity.txt
  swarmdr key new --post-quantum identity.txt`,
		Args: oneArg("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := out.Validate(); err != nil {
				return err
			}
			generate := snapshot.GenerateIdentity
			if hybrid {
				generate = snapshot.GenerateHybridIdentity
			}
			return runKeyNew(s, args[0], generate, out.json())
		},
	}
	out.AddFlags(c)
	c.Flags().BoolVar(&hybrid, "post-quantum", false, "generate a quantum-resistant identity (decrypting with age needs version 1.3 or later)")
	return c
}

func runKeyNew(s *terminal.Streams, path string, generate func() (identity, recipient string, err error), asJSON bool) error {
	identity, recipient, err := generate()
	if err != nil {
		return err
	}
	if err := durable.CreateSecret(path, fmt.Appendf(nil, "# recipient: %s\n%s\n", recipient, identity)); err != nil {
		return err
	}
	if asJSON {
		return terminal.WriteJSON(s.Out, map[string]string{"file": path, "recipient": recipient})
	}
	_, err = fmt.Fprintln(s.Out, recipient)
	return err
}

// oneArg requires one argument, and names it in the error.
func oneArg(what string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != 1 {
			return usagef("expected %s, got %s", what, words.Count(len(args), "argument", "arguments"))
		}
		return nil
	}
}
