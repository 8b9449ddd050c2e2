package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

type unfenceOptions struct {
	configOptions
	dockerHostOptions
	outputOptions
}

func newRecoverUnfenceCommand(s *terminal.Streams) *cobra.Command {
	o := unfenceOptions{}
	c := &cobra.Command{
		Use:   "unfence",
		Short: "Start this manager's dockerd that a recovery on another one keeps stopped",
		Long: `Start this manager's dockerd, which its agent keeps stopped for another manager's
recovery. The recovery does that itself for each manager that it joins. Use this
command for one that it does not join, or after giving a recovery up.

If the recovery went on without this manager, the swarm does not let it in. Alone,
it finds no leader, and "docker swarm leave --force" and a join make it a new
manager. Together with other old managers it would make a swarm of its own beside
the recovered one. A manager that is autolocked comes up locked.

If dockerd is not kept stopped, the command does nothing.
` + exitHelp,
		Example: "  swarmdr recover unfence",
		Args:    cobra.NoArgs,
		RunE:    func(c *cobra.Command, _ []string) error { return runRecoverUnfence(c.Context(), s, &o) },
	}
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	return c
}

func runRecoverUnfence(ctx context.Context, s *terminal.Streams, o *unfenceOptions) error {
	if err := o.Validate(); err != nil {
		return err
	}
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	outage, err := newOutage(s, cfg, o.Resolve(cfg), &keyOptions{}, o.Path)
	if err != nil {
		return err
	}
	defer outage.Client.Close()
	held, err := outage.Release(ctx, "")
	if err != nil {
		return err
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, struct {
			Released *recovery.Hold `json:"released"`
		}{held})
	}
	if held == nil {
		fmt.Fprintln(s.Out, "dockerd is not kept stopped for a recovery")
		return nil
	}
	fmt.Fprintf(s.Out, "dockerd runs again; it was stopped for the recovery %s of node %s\n", held.Token, held.From)
	return nil
}

// refuseHeld refuses to recover a manager that is stopped for the recovery of another
// one.
func refuseHeld(cfg config.Config) error {
	h, err := dockerd.ReadHold(cfg.StateDir)
	if err != nil || h == nil {
		return err
	}
	return fmt.Errorf("%w: %s of node %s", recovery.ErrHeld, h.Token, h.From)
}
