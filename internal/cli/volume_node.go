package cli

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type volumeNodeOptions struct {
	host.Options
	restricted, guard, inUnit bool
	streams                   string
}

func newVolumeNodeCommand(s *terminal.Streams) *cobra.Command {
	o := volumeNodeOptions{}
	c := &cobra.Command{
		Use:    "node",
		Short:  "Run a manager's request for the data on this host",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			// If the caller is killed, a write must not kill this process before it has resumed the tasks.
			signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
			if !o.inUnit && !o.guard && drill.Sandboxed() && os.Getenv("INVOCATION_ID") != "" {
				return volumeNodeInUnit(c, s)
			}
			return o.run(c.Context(), s)
		},
	}
	f := c.Flags()
	f.StringVar(&o.ConfigFile, "config", "", "configuration `FILE`")
	f.StringVar(&o.DockerHost, "host", "", "docker host `URL` of this node")
	f.BoolVar(&o.restricted, "restricted", false, "restore bind mounts only below volumes.bind_paths")
	f.BoolVar(&o.guard, "guard", false, "resume the paused tasks if the backup is killed")
	f.BoolVar(&o.inUnit, "in-unit", false, "the first line of the input has the environment")
	f.StringVar(&o.streams, "streams-from", "", "receive the standard streams from this `SOCKET`")
	return c
}

func (o *volumeNodeOptions) run(ctx context.Context, s *terminal.Streams) error {
	if o.streams != "" {
		if err := dockerd.ReceiveStreams(o.streams); err != nil {
			return err
		}
	}
	in := bufio.NewReader(s.In)
	if o.inUnit {
		var environment []byte
		line, err := in.ReadBytes('\n')
		if err = errors.Join(err, json.Unmarshal(line, &environment)); err == nil {
			err = dockerd.ImportEnvironment(bytes.NewReader(environment))
		}
		if err != nil {
			return err
		}
	}
	o.Version = version
	h, err := host.Open(o.Options)
	if err != nil {
		return err
	}
	defer h.Close()
	n, err := node.New(h)
	if err != nil {
		return err
	}
	n.Restricted = o.restricted
	if o.guard {
		return n.Guard(ctx, s.Out)
	}
	err = n.Serve(ctx, in, s.Out)
	if o.inUnit && errors.Is(err, syscall.EPIPE) {
		return nil // the caller is gone, so nobody would reset the failed unit
	}
	return err
}

// volumeNodeInUnit leaves the agent's sandbox, in which the files of other users can be neither read nor
// created. The unit's input ends when this process does.
func volumeNodeInUnit(c *cobra.Command, s *terminal.Streams) error {
	env, err := dockerd.ExportEnvironment()
	if err != nil {
		return err
	}
	defer env.Close()
	environment, readErr := io.ReadAll(env)
	self, selfErr := os.Executable()
	in, pipe, err := os.Pipe()
	if err = errors.Join(readErr, selfErr, err); err != nil {
		return err
	}
	defer in.Close()
	go func() {
		defer pipe.Close()
		if json.NewEncoder(pipe).Encode(environment) == nil {
			_, _ = io.Copy(pipe, s.In) // the unit reports an incomplete request
		}
	}()
	code, err := (&dockerd.Systemd{}).RunOneShot(c.Context(), dockerd.OneShot{
		Name: node.UnitPrefix + rand.Text()[:8] + ".service", // a killed unit keeps its name
		Argv: append([]string{self, "volume", "node", "--in-unit"}, changedFlags(c)...),
		In:   in, Out: os.Stdout, Err: os.Stderr, StreamsFlag: "--streams-from",
	})
	if err == nil && code != exitOK {
		return exitStatus{code}
	}
	return err
}
