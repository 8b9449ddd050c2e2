package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"golang.org/x/sys/unix"
)

// drillHostCommand runs inside the host of a drill.
const drillHostCommand = "drill-host"

func newDrillHostCommand(s *terminal.Streams) *cobra.Command {
	return &cobra.Command{
		Use:    drillHostCommand,
		Short:  "Be the host of a drill",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(*cobra.Command, []string) error { return drill.Inside(s.In, s.Out) },
	}
}

// sandboxed reports whether this process is root but may not make namespaces, as in the
// unit of the agent.
func sandboxed() bool {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var data [2]unix.CapUserData
	err := unix.Capget(&header, &data[0])
	return err == nil && os.Geteuid() == 0 && data[0].Effective&(1<<unix.CAP_SYS_ADMIN) == 0
}

// drillInUnit runs the same command as a unit of its own, outside the sandbox, with the
// same variables and streams. It returns that command's exit code.
func drillInUnit(c *cobra.Command, s *terminal.Streams) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	out, errs := terminal.File(s.Out), terminal.File(s.Err)
	if out == nil || errs == nil {
		return drill.ErrNotAllowed
	}
	env, err := environment()
	if err != nil {
		return err
	}
	defer env.Close()
	code, err := (&engine.Systemd{}).RunOneShot(c.Context(), engine.OneShot{
		Name: fmt.Sprintf("swarmdr-drill-%d.service", os.Getpid()),
		Argv: append([]string{self, "drill", "--in-unit"}, changedFlags(c)...),
		In:   env, Out: out, Err: errs,
	})
	if err != nil {
		return fmt.Errorf("drill outside of the sandbox: %w", err)
	}
	if code != exitOK {
		return exitStatus{code}
	}
	return nil
}

// changedFlags returns the flags of the command line. They name files and commands, and
// hold no secret.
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

// maxEnvironmentBytes is more than execve accepts.
const maxEnvironmentBytes = 4 << 20

// environment returns a file in memory with the variables of this process, separated by
// zero bytes. They may hold keys to a bucket and the password of a proxy: everybody
// could read them in the environment of a unit.
func environment(overrides ...string) (*os.File, error) {
	fd, err := unix.MemfdCreate("environment", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("pass the environment on: %w", err)
	}
	f := os.NewFile(uintptr(fd), "environment")
	_, err = f.WriteString(strings.Join(append(os.Environ(), overrides...), "\x00"))
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("pass the environment on: %w", err), f.Close())
	}
	return f, nil
}

// loadEnvironment sets the variables that environment wrote.
func loadEnvironment(in io.Reader) error {
	text, err := io.ReadAll(io.LimitReader(in, maxEnvironmentBytes))
	if err != nil {
		return fmt.Errorf("take the environment over: %w", err)
	}
	for entry := range strings.SplitSeq(string(text), "\x00") {
		name, value, ok := strings.Cut(entry, "=")
		if !ok || name == "" {
			continue
		}
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("take the environment over: %w", err)
		}
	}
	return nil
}
