package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type keyStripOptions struct {
	sourceOptions
	outOption
	outputOptions
}

func newKeyStripCommand(s *terminal.Streams) *cobra.Command {
	o := keyStripOptions{}
	c := &cobra.Command{
		Use:   "strip",
		Short: "Write a manager's decrypted node key to a new file",
		Long: `Write a manager's node key to a new file (0600), with the private key and the raft
log's keys unencrypted. The kek-version is removed, because dockerd would compare it
with the swarm's. If --out is a directory, the file is named swarm-node.key. The
source is only read. No file is overwritten, and nothing is written into the source.

With such a key in a COPY of the directory, dockerd starts without being unlocked. A
force-new-cluster then needs --autolock, or autolock is off afterwards.
` + "`swarmdr recover`" + ` does all this automatically.

The file is a secret. It decrypts the whole raft log, and authenticates as the
manager. Remove it when it is no longer needed.
` + exitHelp,
		Example: `  swarmdr key strip --dir /mnt/copy/swarm --out /mnt/stripped.key
  swarmdr key strip --snapshot latest --kit swarmdr-kit.txt --out /mnt`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, o.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			stripped, err := keys.Strip(ctx, h, o.source(), o.out)
			if err != nil {
				return err
			}
			return o.print(s, stripped)
		}),
	}
	addFlags(c, &o.sourceOptions, &o.outOption, &o.outputOptions)
	return c
}

func (o *keyStripOptions) Validate() error {
	if o.out == "" {
		return usagef("--out is required: name the file for the node key")
	}
	return o.outputOptions.Validate()
}

func (o *keyStripOptions) print(s *terminal.Streams, answer *keys.Stripped) error {
	s.Notice(fmt.Sprintf("warning: %s is a secret. Anyone who has it can decrypt the raft log and act as this manager", answer.File))
	if o.json() {
		return terminal.WriteJSON(s.Out, answer)
	}
	was := "which was not locked"
	if answer.WasLocked {
		was = fmt.Sprintf("decrypted (it had kek-version %d)", answer.KEKVersion)
	}
	_, err := fmt.Fprintf(s.Out, "%s: the node key, %s\n", answer.File, was)
	return err
}
