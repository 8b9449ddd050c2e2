package cli

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func newDrillHostCommand(s *terminal.Streams) *cobra.Command {
	return &cobra.Command{
		Use:    drill.HostCommand,
		Short:  "Run the sandbox of a drill",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(*cobra.Command, []string) error { return drill.Inside(s.In, s.Out) },
	}
}

// drillInUnit runs the same command with the same environment and streams in its own unit, outside the
// agent's sandbox. It returns that command's exit code.
func drillInUnit(c *cobra.Command, s *terminal.Streams) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	out := terminal.File(s.Out)
	errs := terminal.File(s.Err)
	if out == nil || errs == nil {
		return drill.ErrNotAllowed
	}
	env, err := dockerd.ExportEnvironment(s.ErrorFileEnv()...)
	if err != nil {
		return err
	}
	defer env.Close()
	code, err := (&dockerd.Systemd{}).RunOneShot(c.Context(), dockerd.OneShot{
		Name: fmt.Sprintf("swarmdr-drill-%d.service", os.Getpid()),
		Argv: append([]string{self, "drill", "--in-unit"}, changedFlags(c)...),
		In:   env, Out: out, Err: errs, StreamsFlag: "--streams-from",
	})
	if err != nil {
		return fmt.Errorf("run the drill in its own systemd unit: %w", err)
	}
	if code != exitOK {
		return exitStatus{code}
	}
	return nil
}

// changedFlags returns the flags of the command line. They name files and commands, and contain no
// secrets.
func changedFlags(c *cobra.Command) []string {
	var args []string
	c.Flags().Visit(func(f *pflag.Flag) {
		if list, ok := f.Value.(pflag.SliceValue); ok {
			for _, value := range list.GetSlice() {
				args = append(args, "--"+f.Name+"="+value)
			}
			return
		}
		args = append(args, "--"+f.Name+"="+f.Value.String())
	})
	return args
}
