package cli

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// The guard is the last resort: it tries for ten minutes.
const (
	guardTries = 60
	guardPause = 10 * time.Second
)

// newGuardCommand returns the watchdog of a cold backup. It starts the engine if the
// backup dies and leaves its record of a stopped engine behind.
func newGuardCommand(s *terminal.Streams) *cobra.Command {
	cfg, host, keys, once := configOptions{}, hostOptions{}, keyOptions{}, false
	inUnit := false
	c := &cobra.Command{
		Use:    "guard",
		Short:  "Start the engine again if the backup that stopped it was killed",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if inUnit {
				if err := loadEnvironment(s.In); err != nil {
					fmt.Fprintln(s.Err, err) // the engine can start without it
				}
				_ = os.Chdir(os.Getenv("PWD")) // it may exist only in the sandbox of the backup
			}
			return runGuard(c.Context(), s, &cfg, &host, &keys, once)
		},
	}
	cfg.AddFlags(c)
	host.AddFlags(c)
	keys.AddFlags(c)
	c.Flags().BoolVar(&once, "once", false, "try once: systemd then starts the agent, which keeps trying")
	c.Flags().BoolVar(&inUnit, "in-unit", false, "read the environment of the backup from stdin")
	return c
}

// runGuard ends when it is interrupted, as when the host shuts down. The record stays,
// so that the next run or the agent starts the engine. A start that has begun is
// completed.
func runGuard(ctx context.Context, s *terminal.Streams, o *configOptions, host *hostOptions, keys *keyOptions, once bool) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	outage, err := newOutage(s, cfg, host.Resolve(cfg), keys, o.Path)
	if err != nil {
		return err
	}
	defer outage.Client.Close()
	if err := keys.Hold(ctx, cfg); err != nil && !once {
		fmt.Fprintf(s.Err, "the engine can be started again, but not unlocked: %v\n", err)
	}
	for try := 1; ; try++ {
		recalled, err := bringUp(ctx, outage, true)
		if err == nil && recalled {
			fmt.Fprintln(s.Err, "the process that stopped the engine was killed: the engine was started again")
		}
		if err == nil || once || try == guardTries || ctx.Err() != nil {
			return err
		}
		fmt.Fprintf(s.Err, "start the engine again, try %d: %v\n", try, err)
		if await.Sleep(ctx, guardPause) != nil {
			return err
		}
	}
}
