package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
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
		Short: "Open a snapshot into a directory",
		Long: `Fetch a snapshot, check every file against the signed manifest, and write the
swarm directory in it to the new directory DIR. Unless it is autolocked and no
unlock key is given, it is decrypted and replayed first. DIR holds all secrets
of the swarm. A sealed copy is made by snapshot copy.
` + shippedHelp + exitHelp,
		Example:           "  swarmdr snapshot fetch latest -i /root/identity.txt --out /root/swarm",
		Args:              oneArg("the name of one snapshot, or latest"),
		ValidArgsFunction: completeName(&o.snapshotOptions),
		PreRunE:           func(*cobra.Command, []string) error { return o.parseAt() },
		RunE:              func(c *cobra.Command, args []string) error { return runSnapshotFetch(c.Context(), s, &o, args[0]) },
	}
	o.namedOptions.AddFlags(c)
	o.identityOptions.AddFlags(c)
	o.keysOptions.AddFlags(c)
	o.atOptions.AddFlags(c)
	c.Flags().StringVar(&o.out, "out", "", "the new `DIRECTORY`")
	must(c.MarkFlagRequired("out"))
	return c
}

type fetched struct {
	Name   snapshot.Name `json:"name"`
	Dir    string        `json:"dir"`
	Proven bool          `json:"proven"`
	// ReplayedTo is nil if the directory is the snapshot alone.
	ReplayedTo *snapshot.Replayed `json:"replayed_to,omitempty"`
}

func runSnapshotFetch(ctx context.Context, s *terminal.Streams, o *snapshotFetchOptions, ref string) error {
	lib, err := o.openLibrary()
	if err != nil {
		return err
	}
	ids, err := o.identityOptions.Read()
	if err != nil {
		return err
	}
	if ids == nil {
		return host.KeyError{Err: host.ErrNoIdentity}
	}
	keys, err := o.keysOptions.read(ctx, lib.cfg)
	if err != nil {
		return err
	}
	l, err := lib.find(ctx, ref, o.latestOptions)
	if err != nil {
		return err
	}
	r := &pitr.Reader{Store: lib.Store, Identities: ids, Key: keys.forManifest, Trusted: lib.trusted, ScratchDir: filepath.Dir(o.out)}
	if len(keys) == 0 {
		r.Key = host.OneKey(unlock.Key{})
	}
	opened, err := r.OpenDirectory(ctx, o.replayTarget(ref, l.Manifest))
	if err != nil {
		return err
	}
	if opened.Break != nil {
		slog.Warn(opened.Break.Error())
	}
	proven := !opened.Manifest.Contents.Autolock || !opened.Key.IsZero()
	if proven {
		err = snapshot.VerifyContents(opened, opened.Manifest, opened.Key)
	}
	if err == nil {
		err = opened.Extract(ctx, o.out)
	}
	if err := errors.Join(err, opened.Close()); err != nil {
		return err
	}
	return printFetched(s, fetched{opened.Manifest.Name, o.out, proven, opened.Replayed}, o.json())
}

func printFetched(s *terminal.Streams, f fetched, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, f)
	}
	state := "decrypted and replayed"
	if f.ReplayedTo != nil {
		state += " " + f.ReplayedTo.String()
	}
	if !f.Proven {
		state = "every file as in the manifest; not decrypted without the unlock key"
	}
	_, err := fmt.Fprintf(s.Out, "%s: opened into %s, %s\n", f.Name, f.Dir, state)
	return err
}
