package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// otherOptions describe the other managers and the last steps of a plan.
type otherOptions struct {
	survivors, behind, fenced, promote []string
	rebalance, proveFailover           bool
}

func (o *otherOptions) AddFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringArrayVar(&o.survivors, "survivor", nil, "`FILE` with what `swarmdr recover evidence -o json` says on another manager, - for stdin, or NAME=DIRECTORY (repeatable)")
	f.StringSliceVar(&o.behind, "behind", nil, "`NAMES` of managers whose logs are newer, or not known, and are given up")
	f.StringSliceVar(&o.fenced, "fenced", nil, "`NAMES` of silent managers: your word that they are stopped or cut off and do not come back with their logs, which are given up")
	f.StringSliceVar(&o.promote, "promote", nil, "`NAMES` of workers to make managers of, after the others have joined")
	f.BoolVar(&o.rebalance, "rebalance", false, "at the end, update the services whose tasks pile up on few nodes, one at a time")
	f.BoolVar(&o.proveFailover, "prove-failover", false, "at the end, stop the leader once and check that another takes over")
}

func (o *otherOptions) add(s *terminal.Streams, t *target) {
	p := &t.plan
	p.Fenced, p.Behind, p.Promote, p.Rebalance, p.ProveFailover = o.fenced, o.behind, o.promote, o.rebalance, o.proveFailover
	// A recovery that is resumed needs no survivors: they may have left by now.
	t.gather.Others = sync.OnceValues(func() ([]recovery.Position, error) { return readSurvivors(s, o.survivors) })
}

func readSurvivors(s *terminal.Streams, args []string) ([]recovery.Position, error) {
	var all []recovery.Position
	for _, arg := range args {
		pos, err := readSurvivor(s, arg)
		if err != nil {
			return nil, err
		}
		all = append(all, *pos)
	}
	return all, nil
}

func readSurvivor(s *terminal.Streams, arg string) (*recovery.Position, error) {
	if name, dir, ok := strings.Cut(arg, "="); ok {
		pos, err := recovery.ReadPosition(dir)
		if err != nil {
			return nil, fmt.Errorf("survivor %s: %w", name, err)
		}
		pos.Hostname = name
		return pos, nil
	}
	data, err := readAllOf(s, arg)
	if err != nil {
		return nil, fmt.Errorf("read survivor: %w", err)
	}
	pos := &recovery.Position{}
	if err := json.Unmarshal(data, pos); err != nil || pos.NodeID == "" {
		return nil, usagef("--survivor %s: want what `swarmdr recover evidence -o json` prints on that manager", arg)
	}
	return pos, nil
}

func readAllOf(s *terminal.Streams, path string) ([]byte, error) {
	if path == "-" {
		return textfile.ReadAll(s.In, "stdin")
	}
	return textfile.Read(path)
}

// dial creates a client for another manager's daemon but sends no request.
func (o *recoverOptions) dial(name, target string) (recovery.NamedDaemon, *engine.Client, error) {
	host, opts, err := resolveManager(target, o.tls)
	if err != nil {
		return recovery.NamedDaemon{}, nil, err
	}
	client, err := engine.Connect(host, opts)
	if err != nil {
		return recovery.NamedDaemon{}, nil, err
	}
	d := recovery.NamedDaemon{Name: name, Host: target, Daemon: engine.Daemon{Client: client}}
	if strings.HasPrefix(host, "ssh://") {
		d.Position = func(ctx context.Context) (*recovery.Position, error) {
			pos, err := engine.RemotePosition(ctx, host)
			if pos != nil && pos.Hostname == "" {
				pos.Hostname = name
			}
			return pos, err
		}
	}
	return d, client, nil
}
