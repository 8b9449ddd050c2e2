package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

func newKitRevokeCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	out := outputOptions{}
	revoke := keys.RevokeOptions{}
	c := &cobra.Command{
		Use:   "revoke SIGNER... --kit FILE",
		Short: "Stop trusting the signer of a stolen manager",
		Long: `Revoke signers with the anchor in a recovery kit. The kit and the managers then refuse
all snapshots, deltas, backups of data and settings that they have signed. This cannot
be undone.
SIGNER is a host name, NAME+HASH as ` + "`swarmdr kit check`" + ` shows it, or a whole public key.

Without --confirm nothing is written. The command shows the backups that lose
trust, and a token. If other signers are trusted only through a revoked signer, you
must list each of them, either as another SIGNER, or with --keep.

It runs on any machine. If the kit's credentials are read-only, it writes with the
credentials in the stored settings. Each manager applies the revocation with its
next backup, and its agent does so within 5 minutes. Remove a stolen node from the
swarm first, or it can announce another signer.
` + exitHelp,
		Example: `  swarmdr kit revoke m2 --kit swarmdr-kit.txt
  swarmdr kit revoke m2 --kit swarmdr-kit.txt --confirm k3jx7wq2ma`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usagef("name the SIGNER to revoke: `swarmdr kit check` lists the signers")
			}
			return nil
		},
	}
	c.RunE = o.hostRun(s, o.requireKit(&out), func(ctx context.Context, h *host.Host, args []string) error {
		revoke.Revoke = args
		r, err := keys.Revoke(ctx, h, revoke)
		switch {
		case r != nil && out.json():
			return errors.Join(terminal.WriteJSON(s.Out, r), err)
		case err != nil:
			return err
		}
		printRevocation(s, r)
		if !r.Done {
			var quoted []string
			for _, arg := range args {
				quoted = append(quoted, shellQuote(arg))
			}
			_, err = fmt.Fprintf(s.Out, "\nNothing was revoked yet. To confirm, run: swarmdr kit revoke %s --confirm %s%s\n", strings.Join(quoted, " "), r.Token, repeatFlags(c, c))
		}
		return err
	})
	o.AddFlags(c, withStores|withKit)
	addFlags(c, &identityOptions{}, &out)
	c.Flags().StringArrayVar(&revoke.Keep, "keep", nil, "`SIGNER` that stays trusted, although only a revoked signer has signed it (repeatable)")
	c.Flags().StringVar(&revoke.Token, "confirm", "", "`TOKEN` of the plan")
	return c
}

func printRevocation(s *terminal.Streams, r *keys.Revocation) {
	p := kitFields{s}
	p.printf("Revoke", terminal.Plain, "%s", signerLabels(r.Revoke))
	if len(r.Keep) > 0 {
		p.printf("Keep", terminal.Plain, "%s", signerLabels(r.Keep))
	}
	if n := len(r.Untrusted); n > 0 {
		p.printf("Snapshots", terminal.Warning, "%s trust:", words.Count(n, "snapshot loses", "snapshots lose"))
		for _, name := range r.Untrusted {
			fmt.Fprintf(s.Out, "%*s%s\n", setupIndent, "", name)
		}
	} else {
		p.printf("Snapshots", terminal.Plain, "no snapshot loses trust")
	}
	if r.Newest != "" {
		p.printf("Newest", terminal.Plain, "%s stays trusted, and is %s old", r.Newest, age(r.Newest.Time()))
	} else {
		p.printf("Note", terminal.Warning, "no snapshot stays trusted. The kit cannot recover the swarm until a trusted manager has made a backup")
	}
	for _, d := range r.UntrustedData {
		total := words.Count(len(d.Backups)+d.Kept, "backup", "backups")
		p.printf("Data", terminal.Warning, "%s loses %d of its %s", workload.ParseSubject(d.Service).Describe(), len(d.Backups), total)
	}
	if len(r.UntrustedData) > 0 {
		p.printf("Note", terminal.Warning, "a revoked backup cannot be restored. Run `swarmdr volume backup` on a trusted manager afterwards. "+
			"To keep the old backups, see `swarmdr runbook administrator-left`")
	}
	if r.DataError != "" {
		p.printf("Note", terminal.Warning, "more backups of data may lose trust, because some could not be read: %s", r.DataError)
	}
	if r.LosesSettings {
		p.printf("Note", terminal.Warning, "no settings stay trusted. Run `swarmdr setup --kit FILE` on a manager afterwards")
	}
	if r.Done {
		p.printf("Done", terminal.Plain, "each store has the revocation")
		p.printf("To do", terminal.Plain, "if a revoked manager stays in the swarm, run `swarmdr setup --kit FILE` there to give it a new signer")
	}
}
