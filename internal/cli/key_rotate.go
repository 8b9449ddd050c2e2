package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type keyRotateOptions struct {
	hostOptions
	keyManagerOptions
	recipientOptions
	outOption
	outputOptions
	rotate keys.RotateOptions
}

func newKeyRotateCommand(s *terminal.Streams) *cobra.Command {
	o := keyRotateOptions{}
	c := &cobra.Command{
		Use:   "rotate",
		Short: "Rotate the unlock key, save it, and wait until every manager has it",
		Long: `Rotate the swarm's unlock key. The new key is saved before any other step, in at
least one of three ways. With recipients, it is encrypted into the state directory,
next to the old key. With --out, it is written unencrypted to a new file. With
--replace-key-file, it replaces the key in the current key file, which is kept as
FILE.FINGERPRINT. Older snapshots need the old key, so keep both.

The rotation is refused unless all managers are reachable, because a manager that is
down can only be unlocked with the old key. --allow-missed rotates anyway.

Then it waits until the managers have the new key. It verifies this for managers
whose node key file is on this machine: this manager, a unix:// --manager, and the
managers of --lab. Docker's API does not report it, so the others are assumed to
have the key once they stay reachable for five seconds. A manager needs less than
two.

Fingerprints and times, never keys, are kept in unlock-keys.json in the state
directory. If the command is killed between rotating and saving, the swarm still has
the key. Run the command again to save that key without another rotation, or run
"swarmdr key escrow". A second rotation within ten minutes requires --again.
` + exitHelp,
		Example: `  swarmdr key rotate
  swarmdr key rotate --replace-key-file`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, o.outputOptions.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			o.rotate.Managers, o.rotate.Recipients, o.rotate.Out, o.rotate.Progress = o.managers(), o.Recipients, o.out, s.Progress()
			r, failed := keys.Rotate(ctx, h, o.rotate)
			if r == nil {
				return failed
			}
			if err := o.print(s, r); err != nil {
				return err
			}
			o.warnOfOldKey(h, r)
			return failed
		}),
	}
	o.hostOptions.AddFlags(c, withEngine|withKey)
	addFlags(c, &o.keyManagerOptions, &o.recipientOptions, &o.outOption, &o.outputOptions)
	f := c.Flags()
	f.BoolVar(&o.rotate.ReplaceKeyFile, "replace-key-file", false, "write the new key to --unlock-key-file or the configured key file, and keep the old key next to it")
	f.BoolVar(&o.rotate.AllowMissed, "allow-missed", false, "rotate even if managers are unreachable; they then need the old key")
	f.BoolVar(&o.rotate.Again, "again", false, "rotate even if the key was just rotated")
	return c
}

func (o *keyRotateOptions) print(s *terminal.Streams, r *keyring.Result) error {
	if o.json() {
		return terminal.WriteJSON(s.Out, r)
	}
	what := "was rotated"
	if !r.Rotated {
		what = "was rotated by an interrupted run"
	}
	fmt.Fprintf(s.Out, "the unlock key %s, from %s to %s\n", what, r.Old, r.New)
	for _, path := range r.Saved {
		fmt.Fprintf(s.Out, "  saved in %s\n", path)
	}
	if r.Kept != "" {
		fmt.Fprintf(s.Out, "  the previous key is kept in %s\n", r.Kept)
	}
	t := terminal.NewTable(s.Out, "MANAGER", "HAS THE NEW KEY")
	for _, m := range r.Managers {
		t.Row(cmp.Or(m.Hostname, m.NodeID), describeTaken(m.State))
	}
	return t.Flush()
}

func describeTaken(state string) string {
	switch state {
	case keyring.TakenVerified:
		return "yes: the new key decrypts its node key"
	case keyring.TakenAssumed:
		return "not verified: the manager is reachable, but its node key cannot be read"
	case keyring.TakenMissed:
		return "no: it is unreachable and needs the old key"
	}
	return "no: the new key does not decrypt its node key"
}

// warnOfOldKey warns of places that still contain the old key. The managers of a lab share one file.
func (o *keyRotateOptions) warnOfOldKey(h *host.Host, done *keyring.Result) {
	file := h.UnlockKeyFile()
	replace := o.rotate.ReplaceKeyFile
	if replace && slices.Contains(done.Saved, file) && len(done.Managers) > 1 && o.lab == "" {
		h.Noticef("note: %s was replaced only on this host. Copy the new file to each manager", file)
	}
	if file != "" && !replace && !config.IsCredential(file) {
		h.Noticef("note: %s still contains the old key, because --replace-key-file was not given", file)
	}
	if config.IsCredential(h.Config.UnlockKeyFile) && o.lab == "" {
		h.Noticef("note: the agent keeps the old key until it restarts. On each manager, update the file that its unit loads the credential from, then run `systemctl restart swarmdr`")
	}
	if o.KeyCommand != "" || len(h.Config.UnlockKeyCommand) > 0 {
		h.Noticef("note: run `swarmdr key check` to verify that the unlock key command prints the new key")
	}
}
