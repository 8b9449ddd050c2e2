package cli

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

const clusterUsage = "`ID` of the cluster that has made the backups (default: the kit's, or this host's)"

// backupChoice has the flags that choose a backup of a service.
type backupChoice struct {
	identityOptions
	restore volumerestore.Options
	at      timeValue
}

func (o *backupChoice) AddFlags(c *cobra.Command) {
	o.identityOptions.AddFlags(c)
	f := c.Flags()
	f.Var(&o.at, "at", "use the newest backup that had finished by this `TIME`")
	f.StringVar(&o.restore.From, "from", "", "use the backups of this `NODE`, a host name or ID")
	f.StringVar(&o.restore.Cluster, "cluster", "", clusterUsage)
	f.StringVar(&o.restore.Timeline, "timeline", "", "use the backups of the timeline `ID`, as volume list shows it (default: this swarm's, or else the one that is live)")
	f.BoolVar(&o.restore.Suspect, "suspect", false, "use the newest backup even if it is suspect")
	f.BoolVar(&o.restore.AnySigner, "any-signer", false, "use a backup even if this host has no trusted signers")
}

func (o *backupChoice) options() volumerestore.Options {
	o.restore.Identities = o.Identities
	o.restore.At = o.at.Time
	return o.restore
}

func newVolumeFilesCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	out := outputOptions{}
	choice := backupChoice{}
	c := &cobra.Command{
		Use:   "files SERVICE [PATH...]",
		Short: "List the files in a backup",
		Long: `List the files in the newest good backup of a service, with the paths that its container
sees. A dump is the file /dump. PATH is a file, a directory or a pattern. A pattern
without a leading slash, such as '*.pdf', matches at any depth.

It needs the kit or an identity, and restic, but no swarm. To get files back, run
"swarmdr volume restore SERVICE --target DIRECTORY --include PATH".

` + timeHelp + `
` + exitHelp,
		Example: `  swarmdr volume files db --kit swarmdr-kit.txt`,
		Args:    cobra.ArbitraryArgs,
		PreRunE: o.requireService(s, &choice),
		RunE: o.hostRun(s, out.Validate, func(ctx context.Context, h *host.Host, args []string) error {
			files, err := volumerestore.ReadFiles(ctx, h, args[0], args[1:], choice.options())
			if err != nil {
				return err
			}
			if out.json() {
				return terminal.WriteJSON(s.Out, map[string]any{"backup": files.Backup, "files": append([]volumerestore.File{}, files.Entries...)})
			}
			t := terminal.NewTable(s.Out, "MODE", "OWNER", "SIZE", "MODIFIED", "PATH")
			for _, e := range files.Entries {
				t.Row(e.Mode.String(), fmt.Sprintf("%d:%d", e.UID, e.GID), units.Size(e.Size), units.Time(e.Modified), e.Path)
			}
			return t.Flush()
		}),
	}
	o.AddFlags(c, withStores|withKit)
	addFlags(c, &out, &choice)
	return c
}

// extract is `volume restore --target`.
func (o *volumeRestoreOptions) extract(ctx context.Context, s *terminal.Streams, h *host.Host, service string) error {
	files, err := volumerestore.ReadFiles(ctx, h, service, o.include, o.options())
	if err != nil {
		return err
	}
	result, err := files.Extract(ctx, o.target, volumeProgress(s))
	if err != nil {
		return err
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, map[string]any{"backup": files.Backup, "restored": result})
	}
	if len(result.Skipped) > 0 {
		h.Noticef("warning: these are special files, or links that would lead outside %s, and were left out: %s", o.target, words.ListSome(result.Skipped, 20))
	}
	what := words.Count(result.Files, "file", "files") + " into " + o.target
	if len(files.Entries) == 1 && result.Files == 1 {
		what = filepath.Join(o.target, files.Entries[0].Path)
	}
	_, err = fmt.Fprintf(s.Out, "Restored %s (%s).\n", sanitize.Text(what), units.Size(result.Bytes))
	return err
}
