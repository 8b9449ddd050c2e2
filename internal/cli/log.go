package cli

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

func newLogCommand(s *terminal.Streams) *cobra.Command {
	return group("log", "Read the raft log of a manager, without ever writing", newLogVerifyCommand(s), newLogShowCommand(s), newLogStateCommand(s), newLogDiffCommand(s), newLogExportCommand(s), newLogRewindCommand(s))
}

type logOptions struct {
	sourceOptions
	outputOptions
	reveal bool
}

func (o *logOptions) AddFlags(c *cobra.Command) {
	o.sourceOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	c.Flags().BoolVar(&o.reveal, "reveal", false, "show secrets instead of (redacted)")
}

func (o *logOptions) form() logview.Form { return logview.Form{Format: o.format, Reveal: o.reveal} }

// openLog opens a source and its log. For a snapshot it appends shipped entries up to
// the given moment. Close the source when done.
func (o *logOptions) openLog(ctx context.Context, to moment) (*swarmdir.Source, *raftlog.Log, error) {
	if err := o.outputOptions.Validate(); err != nil {
		return nil, nil, err
	}
	o.shippedTo = &to
	src, err := o.openSource(ctx)
	if err != nil {
		return nil, nil, err
	}
	log, err := src.Log()
	if err != nil {
		return nil, nil, closeAfter(src, err)
	}
	return src, log, nil
}
