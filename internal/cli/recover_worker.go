package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/portforward"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

type recoverWorkerOptions struct {
	configOptions
	dockerHostOptions
	outputOptions
	dir      string
	managers []string
	restart  bool
}

func newRecoverWorkerCommand(s *terminal.Streams) *cobra.Command {
	o := recoverWorkerOptions{}
	c := &cobra.Command{
		Use:   "worker --managers ADDRESS[,ADDRESS...]",
		Short: "Lead this worker to managers that have moved",
		Long: `Run this on a worker whose managers came back at new addresses. For some seconds
this host takes the old addresses and forwards them to the new ones, so the worker
learns where the managers are. It keeps its identity and its containers. Nothing
changes on a manager, or on a worker that already knows one of the managers.

--restart instead stops dockerd, writes the new addresses into its swarm directory
and starts it again. The old file is kept. The containers restart.

Afterwards, check on a manager that the worker is Ready: docker node ls.
` + exitHelp,
		Example: "  swarmdr recover worker --managers 10.0.9.3,10.0.9.4",
		Args:    cobra.NoArgs,
		RunE:    func(c *cobra.Command, _ []string) error { return runRecoverWorker(c.Context(), s, &o) },
	}
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	f := c.Flags()
	f.StringSliceVar(&o.managers, "managers", nil, "`ADDRESSES` of managers, IP or IP:PORT")
	f.StringVar(&o.dir, "dir", "", "swarm `DIRECTORY` of this worker (default: that of its daemon)")
	f.BoolVar(&o.restart, "restart", false, "restart dockerd instead, and with it the containers of this worker")
	must(c.MarkFlagRequired("managers"))
	return c
}

func runRecoverWorker(ctx context.Context, s *terminal.Streams, o *recoverWorkerOptions) error {
	if err := o.Validate(); err != nil {
		return err
	}
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	dockerHost := o.dockerHostOptions.Resolve(cfg)
	outage, err := newOutage(s, cfg, dockerHost, &keyOptions{}, o.configOptions.Path)
	if err != nil {
		return err
	}
	defer outage.Client.Close()
	outage.SkipQuorumCheck = true
	if err := outage.EnsureStarted(ctx); err != nil {
		return err
	}
	lead := recovery.WorkerOptions{
		Dir: o.dir, Managers: o.managers, Prober: engine.Prober{}, Control: outage,
		Progress: func(text string) { fmt.Fprintln(s.Err, text) },
	}
	if lead.Dir == "" {
		if lead.Dir, err = host.SwarmDir(ctx, cfg, dockerHost); err != nil {
			return err
		}
	}
	if !o.restart {
		lead.Relay = portforward.Run
	}
	led, err := recovery.RedirectWorker(ctx, lead)
	if err != nil {
		return err
	}
	return printLed(s, led, o.json())
}

func printLed(s *terminal.Streams, led *recovery.RedirectResult, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, led)
	}
	verb := "knows its managers already"
	if led.Changed {
		verb = "now knows its managers"
	}
	fmt.Fprintf(s.Out, "worker %s %s:\n", led.NodeID, verb)
	for _, m := range led.Managers {
		fmt.Fprintf(s.Out, "  %s, node %s\n", m.Addr, m.NodeID)
	}
	return nil
}
