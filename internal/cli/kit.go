package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

func newKitCommand(s *terminal.Streams) *cobra.Command {
	return group("kit", "Manage the recovery kit, the one file needed to restore the swarm",
		newKitCreateCommand(s),
		newKitCheckCommand(s),
		newKitRevokeCommand(s),
	)
}

type kitCreateOptions struct {
	hostOptions
	identityOptions
	outOption
	outputOptions
	create setup.KitOptions
}

func newKitCreateCommand(s *terminal.Streams) *cobra.Command {
	o := kitCreateOptions{}
	separateKey := false
	c := &cobra.Command{
		Use:   "create",
		Short: "Write a recovery kit for managers that are set up, or reissue one",
		Long: `Write a recovery kit to --out (default ~/` + setup.DefaultKitName + `), and store its records:
the signers of all managers, the settings and the unlock key. Run it on one manager,
and then the ` + "`swarmdr setup`" + ` that it prints on the others. It overwrites no file,
changes only the kit section of the configuration, and reloads a running agent.

The kit gets the identity in --identity, which must belong to a configured
recipient. The kit alone then decrypts all secrets of the swarm, unless you use
--separate-unlock-key. --kit-passphrase-file encrypts the kit.

After you change the stores or their credentials, reissue the kit with --kit. The
new file has the same anchor, identity and passphrase. --new-anchor replaces a kit
that is lost or no longer secret. It requires --identity, which may be "none" if you
keep the identity apart from the kit.

If the command is interrupted, run it again with the same flags.
` + exitHelp,
		Example: `  swarmdr kit create -i identity.txt --out swarmdr-kit.txt
  swarmdr kit create --kit swarmdr-kit.txt --out reissued-kit.txt`,
		Args:    cobra.NoArgs,
		PreRunE: func(*cobra.Command, []string) error { return o.Validate() },
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("separate-unlock-key") {
				o.create.SeparateUnlockKey = &separateKey
			}
			return o.run(c.Context(), s)
		},
	}
	o.hostOptions.AddFlags(c, withEngine|withKit)
	addFlags(c, &o.identityOptions, &o.outOption, &o.outputOptions)
	c.Flags().StringVar(&o.create.CredentialsFile, "kit-credentials-file", "", kitCredentialsUsage)
	c.Flags().BoolVar(&separateKey, "separate-unlock-key", false, separateKeyUsage)
	c.Flags().BoolVar(&o.create.Replace, "new-anchor", false, "replace the managers' current kit; the old kit still decrypts the backups")
	return c
}

func (o *kitCreateOptions) Validate() error {
	if len(o.Files) > 1 {
		return usagef("a kit contains one identity file: use --identity only once")
	}
	return o.outputOptions.Validate()
}

func (o *kitCreateOptions) run(ctx context.Context, s *terminal.Streams) (err error) {
	p := setupPrinter{s: s, asJSON: o.json()}
	o.create.Path = o.out
	o.create.Identities = o.Identities
	if o.create.WithoutIdentity = slices.Equal(o.Files, []string{"none"}); o.create.WithoutIdentity {
		o.create.Identities = host.Identities{}
	}
	o.create.Progress = p.field
	o.create.Warn = p.warn
	if o.create.Passphrase, err = o.readKitPassphrase(); err != nil {
		return err
	}
	if err := o.readOldKit(s); err != nil {
		return err
	}
	o.Version, o.Notice = version, notice(s)
	r, err := setup.CreateKit(ctx, o.Options, o.create)
	if err != nil {
		return err
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, r)
	}
	fmt.Fprintln(s.Out)
	if plain := slices.DeleteFunc(slices.Clone(r.Others), func(name string) bool { return slices.Contains(r.NeedKit, name) }); len(plain) > 0 {
		p.field("To do", "run `"+setup.SetupOfOthers(r.HasNewKeys, false)+r.MoveFlags+"` on "+words.List(plain))
	}
	if len(r.NeedKit) > 0 {
		p.field("To do", "run `"+setup.SetupOfOthers(r.HasNewKeys, true)+r.MoveFlags+"` on "+words.List(r.NeedKit)+". NEWFILE is a copy of the new kit")
	}
	check := "swarmdr kit check --kit " + shellQuote(r.Kit)
	if !r.HasIdentity {
		check += " --identity FILE"
	}
	p.field("To do", "test it: `"+check+"`")
	p.field("To do", "move the kit off the swarm, and keep two copies")
	return nil
}

// readOldKit keeps a passphrase that is typed, so that the new kit is encrypted too.
func (o *kitCreateOptions) readOldKit(s *terminal.Streams) (err error) {
	old := o.kit(s)
	if old.File == "" {
		return nil
	}
	if ask := old.Passphrase; ask != nil {
		old.Passphrase = func() (_ []byte, err error) {
			if o.create.Passphrase == nil {
				o.create.Passphrase, err = ask()
			}
			return o.create.Passphrase, err
		}
	}
	o.create.Old, err = host.ReadKit(old)
	return err
}

// requireKit validates the flags of a command that works on a kit. An empty --kit counts as missing.
func (o *hostOptions) requireKit(out *outputOptions) func() error {
	return func() error {
		if o.kitFile == "" {
			return usagef("name the recovery kit with --kit FILE")
		}
		return out.Validate()
	}
}
