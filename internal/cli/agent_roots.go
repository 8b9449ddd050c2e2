package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// newAgentRootsCommand reads the CA from the log for the agent. It is a child because the
// state of a swarm may be hundreds of MB.
func newAgentRootsCommand(s *terminal.Streams) *cobra.Command {
	cfg, keys, dir := configOptions{}, keyOptions{}, ""
	c := &cobra.Command{
		Use:    "roots",
		Short:  "Tell the agent the CA certificates that the log has",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(c *cobra.Command, _ []string) error { return runAgentRoots(c.Context(), s, &cfg, &keys, dir) },
	}
	cfg.AddFlags(c)
	keys.AddFlags(c)
	c.Flags().StringVar(&dir, "dir", host.UsualSwarmDir, "swarm `DIRECTORY`")
	return c
}

func runAgentRoots(ctx context.Context, s *terminal.Streams, o *configOptions, keys *keyOptions, dir string) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	key, err := keys.Read(ctx, cfg)
	if err != nil {
		return err
	}
	pem, err := health.LoggedRoots(dir, key)
	if err != nil {
		return err
	}
	return terminal.WriteJSON(s.Out, agent.Observed{Roots: pem})
}
