package cli

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

type recoverRollbackOptions struct {
	configOptions
	dockerHostOptions
	keyOptions
	outputOptions
	token, again string
}

func newRecoverRollbackCommand(s *terminal.Streams) *cobra.Command {
	o := recoverRollbackOptions{}
	c := &cobra.Command{
		Use:   "rollback --confirm TOKEN",
		Short: "Put the directory back that a recovery set aside",
		Long: `Stop dockerd, restore the directory that this token's recovery set aside, and
start dockerd again. The recovered directory is kept beside it. Agents start the
daemons that they stopped for the recovery.

The rollback refuses once another manager has joined, or if the old directory is
damaged. After an interruption, run the same command again.
` + exitHelp,
		Example: "  swarmdr recover rollback --confirm k3jx7wq2ma",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if o.token == "" {
				return usagef("no --confirm: `swarmdr recover status` shows the token")
			}
			o.again = flagsAgain(c, c)
			return runRecoverRollback(c.Context(), s, &o)
		},
	}
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	o.keyOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	c.Flags().StringVar(&o.token, "confirm", "", "`TOKEN` of the plan")
	return c
}

func runRecoverRollback(ctx context.Context, s *terminal.Streams, o *recoverRollbackOptions) error {
	if err := o.Validate(); err != nil {
		return err
	}
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	outage, err := newOutage(s, cfg, o.dockerHostOptions.Resolve(cfg), &o.keyOptions, o.configOptions.Path)
	if err != nil {
		return err
	}
	defer outage.Client.Close()
	outage.SkipQuorumCheck = true
	if err := outage.TakeOver(ctx); err != nil {
		return err
	}
	key, err := o.keyOptions.Read(ctx, cfg)
	if err != nil {
		return err
	}
	back := recovery.RollbackOptions{Survivor: engine.Daemon{Client: outage.Client}, Control: outage, StateDir: cfg.StateDir, Key: key}
	agents, err := agentsOfJournal(cfg, key)
	if err != nil {
		return err
	}
	defer agents.Close()
	if agents != nil {
		back.Agents = agents
	}
	j, err := recovery.Rollback(ctx, o.token, back)
	if errors.Is(err, recovery.ErrEvidenceChanged) {
		return hinted{err, "`swarmdr recover status` shows that recovery, and the way back"}
	}
	if err != nil {
		return err
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, j)
	}
	return printJournal(s.Out, j, o.again)
}

// agents returns the agents that may have stopped their daemons for the recovery.
func agentsOfJournal(cfg config.Config, key unlock.Key) (*recoveryAgents, error) {
	j, err := recovery.OpenJournal(cfg.StateDir)
	if err != nil {
		return nil, err
	}
	return newRecoveryAgents(cfg, j.Plan.Evidence.Dir, func() fs.FS { return setAside(cfg) }, key), nil
}

// setAside returns the recovered directory once the rollback has set it aside, and nil
// before. The directory that replaces it may belong to no swarm.
func setAside(cfg config.Config) fs.FS {
	j, err := recovery.OpenJournal(cfg.StateDir)
	if err != nil || j.Undo == nil || j.Undo.Kept == "" {
		return nil
	}
	return os.DirFS(j.Undo.Kept)
}
