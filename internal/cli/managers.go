package cli

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
)

// managerOptions choose the managers that a command talks to: this one or all of a lab,
// and others by name.
type managerOptions struct {
	dockerHostOptions
	managers []string
	lab      string
	tls      engine.TLS
}

func (o *managerOptions) AddFlags(c *cobra.Command) {
	o.dockerHostOptions.AddFlags(c)
	f := c.Flags()
	f.StringArrayVar(&o.managers, "manager", nil, "`NAME=URL` of another manager: its host name and docker host or context (repeatable, in this order)")
	f.StringVar(&o.lab, "lab", "", "all managers of the lab in `DIR`, instead of this one")
	f.StringVar(&o.tls.CACert, "tlscacert", "", "CA certificate `FILE` for tcp:// managers")
	f.StringVar(&o.tls.Cert, "tlscert", "", "client certificate `FILE` for tcp:// managers")
	f.StringVar(&o.tls.Key, "tlskey", "", "client key `FILE` for tcp:// managers")
}

// manager is a manager that a command talks to. The local one has no name until its
// engine reports it.
type manager struct {
	name   string
	client *engine.Client
}

func closeManagers(all []manager) {
	for _, m := range all {
		m.client.Close()
	}
}

// connect creates a client for each manager but sends no request. Close the clients
// when done, even after an error.
func (o *managerOptions) connect(cfg config.Config) (all []manager, err error) {
	add := func(name, url string, opts engine.Options) error {
		client, err := engine.Connect(url, opts)
		if err != nil {
			return host.UsageError{Err: err}
		}
		all = append(all, manager{name, client})
		return nil
	}
	if o.lab == "" {
		err = add("", o.Resolve(cfg), engine.Options{})
	} else {
		err = o.eachOfLab(add)
	}
	if err != nil {
		return all, err
	}
	for _, m := range o.managers {
		name, url, ok := strings.Cut(m, "=")
		if !ok || name == "" || url == "" {
			return all, usagef("--manager %q: want NAME=URL", m)
		}
		dockerHost, opts, err := resolveManager(url, o.tls)
		if err != nil {
			return all, host.UsageError{Err: err}
		}
		if err := add(name, dockerHost, opts); err != nil {
			return all, err
		}
	}
	return all, nil
}

func (o *managerOptions) eachOfLab(add func(name, url string, opts engine.Options) error) error {
	l, err := lab.Load(o.lab)
	if err != nil {
		return err
	}
	for _, n := range l.Nodes() {
		if n.Role != lab.Manager {
			continue
		}
		if err := add(n.Name, n.DockerHost(), engine.Options{}); err != nil {
			return err
		}
	}
	return nil
}

// statusLimit limits /info, which is slow on a manager without a quorum.
const statusLimit = 8 * time.Second

// managerStatus is the answer of a manager, or why there is none.
type managerStatus struct {
	manager
	engine.Status
	err error
}

// statuses asks all managers, one after the other.
func statuses(ctx context.Context, all []manager) []managerStatus {
	var answers []managerStatus
	for _, m := range all {
		limited, cancel := context.WithTimeout(ctx, statusLimit)
		st, err := m.client.Status(limited)
		cancel()
		answers = append(answers, managerStatus{m, st, err})
	}
	return answers
}

// localSwarmDir returns the swarm directory of a manager on this machine, or "" if its node
// key cannot be read.
func (m managerStatus) localSwarmDir(cfg config.Config) string {
	if !strings.HasPrefix(m.client.Host(), "unix://") || m.err != nil {
		return ""
	}
	dir := filepath.Join(m.DataRoot, "swarm")
	if m.name == "" && cfg.SwarmDir != "" {
		dir = cfg.SwarmDir
	}
	f, err := os.Open(filepath.Join(dir, swarmdir.NodeKeyFile))
	if err != nil {
		return ""
	}
	f.Close()
	return dir
}

// resolveManager returns how to reach a docker host URL or a docker context. tls, if
// set, overrides that of the context.
func resolveManager(target string, tls engine.TLS) (host string, opts engine.Options, err error) {
	host, own, err := engine.Resolve(engine.ConfigDir(), target)
	if err != nil || !strings.HasPrefix(host, "tcp://") {
		return host, opts, err
	}
	opts.TLS, opts.FromContext = own, host != target
	if tls != (engine.TLS{}) {
		opts.TLS = tls
	}
	return host, opts, nil
}
