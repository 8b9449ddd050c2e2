package cli

import (
	"context"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// setupAfterwards is the part of a plan that setUpAfterRecovery carries out.
const setupAfterwards = "at the end, the run restores this host's configuration, starts the agent and makes a backup; for a rehearsal, add --no-setup"

// setUpAfterRecovery runs `swarmdr setup --kit`. Without systemd it leaves the agent to the operator.
func setUpAfterRecovery(ctx context.Context, s *terminal.Streams, o *recoverOptions, k *host.Kit) error {
	out := *s
	if o.json() { // stdout has the journal
		out.Out = s.Err
	}
	fmt.Fprintln(out.Out)
	so := &setupOptions{hostOptions: o.hostOptions, setup: setup.Options{Kit: k, NoAgent: !setup.CanRunAgent()}}
	// These were for reading the snapshot. The credentials may allow nothing else.
	so.Stores, so.KeyFile, so.KeyCommand, so.Bucket = nil, "", "", config.Store{Endpoint: o.Bucket.Endpoint}
	if k.Settings != nil && k.Settings.KeyProtected {
		so.KeyFile, so.KeyCommand = o.KeyFile, o.KeyCommand
	}
	if err := runSetup(ctx, &out, so); err != nil {
		return hinted{
			fmt.Errorf("the swarm is recovered, but this manager makes no backups yet: %v", err),
			"correct the cause, and run `swarmdr setup --kit " + shellQuote(k.Path) + "`",
		}
	}
	return nil
}
