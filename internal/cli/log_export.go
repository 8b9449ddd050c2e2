package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

func newLogExportCommand(s *terminal.Streams) *cobra.Command {
	return group("export", "Write a stack, a service, a secret or a config to files",
		newLogExportStackCommand(s),
		newLogExportServiceCommand(s),
		newLogExportObjectCommand(s, raftlog.KindSecret),
		newLogExportObjectCommand(s, raftlog.KindConfig),
	)
}

// exportOptions choose a state, and where to write a part of it.
type exportOptions struct {
	logOptions
	at  pointValue
	out string
}

func (o *exportOptions) addFlags(c *cobra.Command, out string) {
	o.logOptions.AddFlags(c)
	c.Flags().Var(&o.at, "at", "export the state at this `INDEX|TIME` (default: the end of the log)")
	c.Flags().StringVar(&o.out, "out", "", out)
}

func (o *exportOptions) Validate() error {
	if o.out == "" {
		return usagef("--out is required: name the destination")
	}
	return o.outputOptions.Validate()
}

// withState replays the log, calls f, and closes the source.
func (o *exportOptions) withState(ctx context.Context, s *terminal.Streams, f func(*raftlog.State) error) error {
	h, err := o.openHost(ctx, s)
	if err != nil {
		return err
	}
	defer h.Close()
	return h.WithLog(ctx, o.sourceAt(o.at.PointInTime), func(log *host.Log) error {
		if err := o.refuseInside(log.Source); err != nil {
			return err
		}
		state, err := log.StateAt(o.at.PointInTime)
		if err != nil {
			return err
		}
		logview.WarnOfDamage(s, log.Log)
		return f(state)
	})
}

func (o *exportOptions) refuseInside(src *swarmdir.Source) error {
	if o.out == "-" {
		return nil
	}
	err := src.RefuseInside(o.out)
	if errors.Is(err, swarmdir.ErrInside) {
		return usagef("%s is inside the swarm directory being read: choose another path", o.out)
	}
	return err
}
