package cli

import (
	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func newLogCommand(s *terminal.Streams) *cobra.Command {
	return group("log", "Inspect and export a manager's raft log, without changing it", newLogVerifyCommand(s), newLogShowCommand(s), newLogStateCommand(s), newLogDiffCommand(s), newLogExportCommand(s), newLogRewindCommand(s))
}

type logOptions struct {
	sourceOptions
	outputOptions
	reveal bool
}

func (o *logOptions) AddFlags(c *cobra.Command) {
	addFlags(c, &o.sourceOptions, &o.outputOptions)
	c.Flags().BoolVar(&o.reveal, "reveal", false, "show secrets instead of (redacted)")
}

func (o *logOptions) form() logview.Form { return logview.Form{Format: o.format, Reveal: o.reveal} }
