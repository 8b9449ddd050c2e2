package cli

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// scheduled lists the commands that a schedule may run. They run unattended, and none
// recovers or removes a manager.
func scheduled() []string {
	return []string{"backup", "volume backup", "snapshot verify", "snapshot expire", "log verify", "store check", "drill"}
}

// checkRun parses a command line as Main would, and runs nothing.
func checkRun(args []string) error {
	if args[0] == "swarmdr" {
		return errors.New("omit the word swarmdr")
	}
	root := newRootCommand(&terminal.Streams{In: strings.NewReader(""), Out: &bytes.Buffer{}, Err: &bytes.Buffer{}})
	c, rest, err := root.Find(args)
	name := strings.TrimPrefix(c.CommandPath(), "swarmdr ")
	if err != nil || !slices.Contains(scheduled(), name) {
		return fmt.Errorf("%q cannot be scheduled: expected one of %s", strings.Join(args, " "), strings.Join(scheduled(), ", "))
	}
	if err := parseRun(c, rest); err != nil {
		return fmt.Errorf("swarmdr %s: %w", name, err)
	}
	return nil
}

func parseRun(c *cobra.Command, rest []string) error {
	if err := c.ParseFlags(rest); errors.Is(err, pflag.ErrHelp) {
		return errors.New("--help cannot be used in a schedule")
	} else if err != nil {
		return err
	}
	args := c.Flags().Args()
	err := errors.Join(c.ValidateArgs(args), c.ValidateRequiredFlags(), c.ValidateFlagGroups())
	if err != nil || c.PreRunE == nil {
		return err
	}
	return c.PreRunE(c, args)
}
