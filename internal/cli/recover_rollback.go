package cli

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func newRecoverRollbackCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	out := outputOptions{}
	token := ""
	c := &cobra.Command{
		Use:   "rollback --confirm TOKEN",
		Short: "Undo a recovery by restoring the old swarm directory",
		Long: `Stop dockerd, restore the swarm directory from before this token's recovery, and
start dockerd again. The recovered directory is renamed and kept. Agents that stopped
dockerd for the recovery start it again.

The rollback refuses once another manager has joined, or if the old directory is
damaged. After an interruption, run the same command again. If the old swarm has a
quorum, the rollback ends with a check of the gossip of its overlay networks.
` + exitHelp + `  8    the directory is restored, but a node is outside that gossip or a container is down
`,
		Example: "  swarmdr recover rollback --confirm k3jx7wq2ma",
		Args:    cobra.NoArgs,
	}
	validate := func() error {
		if token == "" {
			return usagef("--confirm is required: `swarmdr recover status` shows the token")
		}
		return out.Validate()
	}
	c.RunE = o.hostRun(s, validate, func(ctx context.Context, h *host.Host, _ []string) error {
		j, err := restore.Rollback(ctx, h, token)
		if errors.Is(err, recovery.ErrEvidenceChanged) {
			return hinted{err, "`swarmdr recover status` shows the latest recovery and how to roll it back"}
		}
		if err != nil && !errors.Is(err, recovery.ErrServicesDown) {
			return err
		}
		return cmp.Or(printJournal(s, j, repeatFlags(c, c), journalFormat{json: out.json()}), err)
	})
	o.AddFlags(c, withEngine|withKey|withKit)
	o.addCredentialsFlag(c)
	out.AddFlags(c)
	c.Flags().StringVar(&token, "confirm", "", "`TOKEN` of the plan")
	return c
}
