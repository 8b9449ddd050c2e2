package cli

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/lab/task"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

func newLabCommand(s *terminal.Streams) *cobra.Command {
	c := group("lab", "Run a real swarm on this machine, for tests and rehearsals",
		newLabUpCommand(s),
		newLabListCommand(s),
		newLabExecCommand(),
		newLabKillCommand(s),
		newLabStopCommand(s),
		newLabStartCommand(s),
		newLabPartitionCommand(s),
		newLabHealCommand(s),
		newLabDownCommand(s),
		newLabTaskCommand(s),
	)
	c.Long = `Create a real swarm on this machine. Each host is a separate dockerd in its own
network and UTS namespaces, and every swarmdr command works on it.

Managers are called m1, m2, …, workers w1, w2, …. Several labs can run at once in
different directories. A lab needs root and dockerd.
`
	return c
}

type labOptions struct{ dir string }

func (o *labOptions) AddFlags(c *cobra.Command) {
	c.Flags().StringVar(&o.dir, "dir", lab.DefaultDir, "`DIR` of the lab")
}

// load opens the lab. It reports its progress on stderr.
func (o *labOptions) load(s *terminal.Streams) (*lab.Lab, error) {
	l, err := lab.Load(o.dir)
	if err != nil {
		return nil, err
	}
	l.Report = printLines(s.Err)
	return l, nil
}

func printLines(w io.Writer) func(string) { return func(line string) { fmt.Fprintln(w, line) } }

func newLabListCommand(s *terminal.Streams) *cobra.Command {
	o := labOptions{}
	out := outputOptions{}
	c := &cobra.Command{
		Use:   "ls",
		Short: "List the hosts and their states",
		Long: `List the hosts of a lab. STATE is the node state that dockerd reports (active,
locked, pending, inactive, error), "down" if dockerd is not running, or "silent" if
it is running but does not answer within 2 s.
` + exitHelp,
		Example: "  swarmdr lab ls -o json",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := out.Validate(); err != nil {
				return err
			}
			l, err := o.load(s)
			if err != nil {
				return err
			}
			return printLab(s, l.List(c.Context()), out.json())
		},
	}
	o.AddFlags(c)
	out.AddFlags(c)
	return c
}

func printLab(s *terminal.Streams, all []lab.Status, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, all)
	}
	t := terminal.NewTable(s.Out, "NAME", "ROLE", "ADDRESS", "STATE", "ENGINE", "PID", "DOCKER HOST")
	for _, n := range all {
		t.Row(n.Name, n.Role, n.Address, n.State, n.EngineVersion, n.PID, n.DockerHost)
	}
	return t.Flush()
}

func newLabExecCommand() *cobra.Command {
	o := labOptions{}
	c := &cobra.Command{
		Use:   "exec NODE -- COMMAND [ARG...]",
		Short: "Run a command on a lab host",
		Long: `Run a command in a host's network namespace and with its host name, with DOCKER_HOST
and SWARMDR_CONFIG set and this swarmdr on PATH. The file system is shared with this
machine.

The exit code is the command's own.
`,
		Example: `  swarmdr lab exec m1 -- docker node ls
  swarmdr lab exec m3 -- swarmdr recover plan`,
		Args: minArgs(2, "NODE -- COMMAND"),
		RunE: func(_ *cobra.Command, args []string) error {
			return runLabExec(&o, args[0], args[1:])
		},
	}
	c.Flags().SetInterspersed(false) // flags after NODE are the command's
	o.AddFlags(c)
	return c
}

func runLabExec(o *labOptions, name string, argv []string) error {
	if argv[0] == "--" {
		argv = argv[1:]
	}
	if len(argv) == 0 {
		return usagef("expected NODE -- COMMAND, got no command")
	}
	l, err := lab.Load(o.dir)
	if err != nil {
		return err
	}
	n, err := l.Node(name)
	if err != nil {
		return err
	}
	return n.Exec(argv[0], argv[1:]...)
}

func newLabDownCommand(s *terminal.Streams) *cobra.Command {
	o := labOptions{}
	c := &cobra.Command{
		Use:   "down",
		Short: "Remove the lab",
		Long: `Remove the lab's processes, namespaces, mounts, cgroups and files, even if its
creation was killed. Without a lab this does nothing. The directories /run/docker
and /run/containerd are kept, because every dockerd on the machine shares them.
` + exitHelp,
		Example: "  swarmdr lab down",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			l, err := o.load(s)
			if errors.Is(err, lab.ErrNoLab) {
				l, err = lab.Remnants(o.dir)
			}
			if err != nil {
				return err
			}
			return l.Down(c.Context())
		},
	}
	o.AddFlags(c)
	return c
}

// newLabTaskCommand runs in the task image of a lab.
func newLabTaskCommand(s *terminal.Streams) *cobra.Command {
	return &cobra.Command{
		Use:    "task",
		Short:  "Run as a task of a lab's services",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(c *cobra.Command, _ []string) error { return task.Run(c.Context(), s.Out) },
	}
}

// minArgs requires n arguments or more, and names them in the error.
func minArgs(n int, names string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) < n {
			return usagef("expected %s, got %s", names, words.Count(len(args), "argument", "arguments"))
		}
		return nil
	}
}
