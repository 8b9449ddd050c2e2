package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

func newKitCheckCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	out := outputOptions{}
	c := &cobra.Command{
		Use:   "check --kit FILE",
		Short: "Check that a recovery kit can decrypt the newest state of the swarm",
		Long: `Read the stores with a recovery kit, and decrypt the latest snapshot and its shipped
log. Show the settings, the managers, the trusted and revoked signers, the snapshots
that the kit does not trust, and those whose unlock key is not stored. It runs on
any machine, needs no Docker, and writes nothing. ` + "`swarmdr drill --kit`" + ` also
rehearses the recovery.

If you keep the identity or the unlock key apart from the kit, pass them too.

Exit codes:
  0    the kit recovers the newest state in the reachable stores
  1    failed
  2    invalid usage or configuration
  4    the kit is damaged, or its passphrase, the identity or the unlock key is missing
  5    the kit does not trust the newest snapshot or any settings, or the backup is damaged
  6    no store can be read, or none has a snapshot
  130  interrupted
`,
		Example: `  swarmdr kit check --kit swarmdr-kit.txt
  swarmdr kit check --kit swarmdr-kit.txt -o json`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, o.requireKit(&out), func(ctx context.Context, h *host.Host, _ []string) error {
			r, err := keys.CheckKit(ctx, h)
			switch {
			case r == nil:
				return err
			case out.json():
				return errors.Join(terminal.WriteJSON(s.Out, r), err)
			}
			return errors.Join(printKitReport(s, r, o.KeyFile+o.KeyCommand+o.Bucket.CredentialsFile == "" && r.HasIdentity), err)
		}),
	}
	o.AddFlags(c, withKey|withStores|withKit)
	addFlags(c, &identityOptions{}, &out)
	return c
}

// kitFields prints text from a store.
type kitFields struct{ s *terminal.Streams }

func (p kitFields) printf(label string, style terminal.Style, format string, args ...any) {
	fmt.Fprint(p.s.Out, p.s.Screen.Field(label, setupIndent, style, sanitize.Text(fmt.Sprintf(format, args...))))
}

func countSnapshots(n int) string { return words.Count(n, "snapshot", "snapshots") }

func printKitReport(s *terminal.Streams, r *keys.KitReport, alone bool) error {
	p := kitFields{s}
	p.printf("Kit", terminal.Plain, "for the swarm %s, written on %s", r.Cluster, units.Time(r.Created))
	for _, store := range r.Stores {
		switch {
		case store.Error != "":
			p.printf("Store", terminal.Warning, "%s cannot be read: %s", store.URL, store.Error)
		case store.InKit:
			p.printf("Store", terminal.Plain, "%s has %s", store.URL, countSnapshots(store.Snapshots))
		default:
			p.printf("Store", terminal.Plain, "%s has %s; it is not in the kit", store.URL, countSnapshots(store.Snapshots))
		}
	}
	if r.Settings != nil {
		p.printf("Settings", terminal.Plain, "stored by %s, last changed %s ago", r.Settings.Hostname, age(r.Settings.Time))
		for _, m := range r.Settings.Managers {
			p.printf("Manager", terminal.Plain, "%s at %s", m.Hostname, m.Addr)
		}
	}
	p.snapshots(r)
	fmt.Fprintln(s.Out)
	t := terminal.NewTable(s.Out, "SIGNER", "STATE", "SIGNED BY")
	for _, signer := range r.Signers {
		state := "trusted"
		if signer.Revoked {
			state = "revoked"
		}
		t.Row(kit.Label(signer.Signer), state, cmp.Or(strings.ReplaceAll(signerLabels(signer.EndorsedBy), kit.Label(r.Anchor), "the kit"), "-"))
	}
	err := t.Flush()
	fmt.Fprintln(s.Out)
	switch {
	case !r.OK:
		p.printf("Result", terminal.Warning, "the kit does not recover the newest state of the swarm")
	case alone:
		p.printf("Result", terminal.Plain, "the kit alone decrypts the newest state of the swarm")
	default:
		p.printf("Result", terminal.Plain, "the kit and the given keys decrypt the newest state of the swarm")
	}
	return err
}

func (p kitFields) snapshots(r *keys.KitReport) {
	if l := r.Latest; l != nil {
		p.printf("Latest", terminal.Plain, "%s of %s, %s old, trusted", l.Name, l.Hostname, age(l.Name.Time()))
		if l.ReplayedTo != nil {
			p.printf("", terminal.Plain, "the shipped log continues it up to index %d", l.ReplayedTo.Index)
		}
		switch {
		case l.KeyFingerprint == "":
			p.printf("", terminal.Plain, "it needs no unlock key")
		case l.KeyStored:
			p.printf("", terminal.Plain, "its unlock key %s is stored", l.KeyFingerprint)
		}
	}
	for _, fingerprint := range slices.Sorted(maps.Keys(r.MissingKeys)) {
		names := r.MissingKeys[fingerprint]
		p.printf("Note", terminal.Warning, "the unlock key %s of %s is not stored; the newest is %s", fingerprint, countSnapshots(len(names)), names[len(names)-1])
	}
	if n := len(r.NewerUntrusted); n > 0 {
		p.printf("Note", terminal.Warning, "an unknown signer has signed %s; the newest is %s", words.Count(n, "newer snapshot", "newer snapshots"), r.NewerUntrusted[n-1])
	}
	if r.OlderUntrusted > 0 {
		p.printf("Note", terminal.Warning, "an unknown signer has signed %s", words.Count(r.OlderUntrusted, "older snapshot", "older snapshots"))
	}
	if r.Revoked > 0 {
		p.printf("Note", terminal.Plain, "a revoked signer has signed %s", countSnapshots(r.Revoked))
	}
}

func signerLabels(signers []string) string {
	var labels []string
	for _, signer := range signers {
		labels = append(labels, kit.Label(signer))
	}
	return strings.Join(labels, ", ")
}
