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
		Short: "Give the swarm another unlock key, save it, and wait until every manager has it",
		Long: `Give the swarm another unlock key. The new one is saved before anything else is
done: sealed to recipients in the state directory, and the old one beside it; with
--out unencrypted to a new file; with --replace-key-file in place of the key in the
file that holds it now, which is kept as FILE.FINGERPRINT. One of these is needed.
Older snapshots open with the old key alone: keep both.

It refuses unless all managers are reachable: one that is down keeps the old key,
and needs it to be unlocked. --allow-missed rotates all the same.

Then it waits until the managers have the new key. It proves this for managers
whose node key file is on this machine: this one, a unix:// --manager, and those
of --lab. Docker's API does not report it, so the others are assumed to have the
key once they stay reachable for five seconds; a manager needs less than two.

Fingerprints and times, never keys, are kept in unlock-keys.json in the state
directory. Nothing is lost if the command is killed between rotating and saving:
the swarm has the key. Run it again, and it saves that one instead of rotating
again; ` + "`swarmdr key\nescrow`" + ` does as well. Within ten minutes after a rotation a second one is refused
without --again.
` + exitHelp,
		Example: `  swarmdr key rotate --recipients-file /etc/swarmdr/recipients.txt
  swarmdr key rotate --unlock-key-file /root/unlock.key --replace-key-file`,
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
	case keyring.TakenProven:
		return "yes: the new key decrypts its node key"
	case keyring.TakenAssumed:
		return "assumed: it stayed reachable; its node key is not available"
	case keyring.TakenMissed:
		return "no: it is unreachable and needs the old key"
	}
	return "no: the new key does not decrypt its node key"
}

// warnOfOldKey warns of places that still hold the old key. The managers of a lab share one
// file.
func (o *keyRotateOptions) warnOfOldKey(h *host.Host, done *keyring.Result) {
	file, replace := h.UnlockKeyFile(), o.rotate.ReplaceKeyFile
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
