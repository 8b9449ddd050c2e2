package restore

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// ErrHostsNotReady is returned by Plan and Run, with a line for each problem, unless Options.SkipChecks is set.
var ErrHostsNotReady = errors.New("the hosts are not ready")

// hostCheck finds what would make the recovery fail on one host.
type hostCheck struct {
	recovery.MappedHost
	url      string
	dockerd  recovery.Manager
	restores []volume.Forecast
	// inspect is nil if swarmdr cannot be started there.
	inspect func() (node.Result, error)
	version string

	problems, notes []string
}

// checkHosts refuses a plan if a host cannot join as a worker or get its data. For other hosts it adds warnings:
// the managers must be recoverable with nothing but dockerd on them.
func (t *Target) checkHosts(ctx context.Context, p *recovery.Plan, o Options) (err error) {
	t.forecasts = t.data.Forecasts(p)
	if o.SkipChecks {
		return nil
	}
	var checks []*hostCheck
	for _, h := range p.Mapping {
		if h.Shares != nil {
			continue
		}
		c := &hostCheck{MappedHost: h, url: t.urlOf(h), version: t.host.Options().Version}
		c.restores = slices.DeleteFunc(slices.Clone(t.forecasts), func(f volume.Forecast) bool { return !f.Restores || !slices.Contains(p.NodesOn(h), f.NodeID) })
		c.dockerd, _ = find(slices.Concat(p.Evidence.Managers, p.Evidence.NewWorkers), func(m recovery.Manager) bool { return m.Name == h.Option && m.Host == h.Host })
		if h.IsHere() {
			c.dockerd.Status.DataRoot = filepath.Dir(p.Evidence.Dir)
		}
		getsSetUp := func() bool { return o.Plan.SetUp != nil && o.Plan.SetUp(h) }
		getsData := len(c.restores) > 0 && !strings.HasPrefix(c.url, "tcp://")
		if getsData || (isSSH(c.url) && getsSetUp()) {
			if c.inspect, err = t.data.Inspection(ctx, c.url, c.dockerd.Status.DataRoot, c.restores); err != nil {
				return err
			}
		}
		if h.Worker && getsSetUp() {
			c.notes = t.checkWorkerStores(ctx, p, h, o)
		}
		checks = append(checks, c)
	}
	var wg sync.WaitGroup
	for _, c := range checks {
		wg.Go(func() { c.run(ctx) })
	}
	wg.Wait()
	var lines, lesser []string
	for _, c := range checks {
		mayBeLate := c.dockerd.Error != "" && !c.Worker && p.Evidence.Snapshot == nil // the run waits for a manager that is down
		for _, text := range c.problems {
			if (c.Worker || len(c.restores) > 0) && !mayBeLate {
				lines = append(lines, c.label()+": "+text)
			} else {
				c.notes = append(c.notes, text)
				lesser = append(lesser, c.label()+": "+text)
			}
		}
		for _, text := range c.notes {
			p.Warnings = append(p.Warnings, c.label()+": "+text)
		}
	}
	if len(lines) == 0 {
		return ctx.Err()
	}
	return fmt.Errorf("%w:\n%s", ErrHostsNotReady, strings.Join(append(lines, lesser...), "\n"))
}

func find[T any](all []T, fits func(T) bool) (found T, ok bool) {
	if i := slices.IndexFunc(all, fits); i >= 0 {
		return all[i], true
	}
	return found, false
}

func isSSH(url string) bool { return strings.HasPrefix(url, "ssh://") }

// urlOf resolves the name of a docker context.
func (t *Target) urlOf(h recovery.MappedHost) string {
	if m, found := find(slices.Concat(t.managers, t.workers), func(m host.Manager) bool { return m.Name == h.Option && m.Target == h.Host }); found {
		return m.Client.Host()
	}
	return t.outage.Client.Host()
}

func (c *hostCheck) label() string {
	if c.IsHere() {
		return "this host"
	}
	return c.Host
}

func (c *hostCheck) problemf(format string, args ...any) {
	c.problems = append(c.problems, fmt.Sprintf(format, args...))
}

func (c *hostCheck) run(ctx context.Context) {
	if c.inspect == nil && !c.Worker && len(c.restores) == 0 {
		return
	}
	login := engine.RemoteHost{IsRoot: true}
	var err error
	switch {
	case isSSH(c.url):
		login, err = engine.InspectRemote(ctx, c.url)
	case c.inspect != nil:
		login = engine.InspectLocal(ctx) // only for the remedies
		login.IsRoot = true
	case len(c.restores) > 0:
		c.notes = append(c.notes, "its data can be restored only if its agent is running. Name it with an ssh:// URL instead.")
	}
	if err != nil {
		c.problemf("%v", err)
		return
	}
	if !login.IsRoot {
		c.problemf("the user %s is not root, and cannot use sudo without a password. As root there, run `%s` if sudo is missing, and `echo '%[1]s ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/swarmdr`.",
			login.User, installCommand(login, "sudo"))
	} else if c.dockerd.Error != "" {
		c.problemf("dockerd does not answer (%s). Install Docker Engine, and run `systemctl enable --now docker`.", c.dockerd.Error)
	}
	if c.inspect != nil {
		c.checkPrograms(login)
	}
}

func (c *hostCheck) checkPrograms(login engine.RemoteHost) {
	result, err := c.inspect()
	if errors.Is(err, engine.ErrNoSwarmdr) {
		c.problemf("swarmdr is not installed. Install the same package as on this host, or copy the program to /usr/local/bin.")
	} else if err != nil && login.IsRoot {
		c.problemf("swarmdr does not work as needed: %v.", err)
	} else if err == nil && result.Version != c.version {
		c.notes = append(c.notes, fmt.Sprintf("it has swarmdr %s, and this host has %s. Install the same version on both.", result.Version, c.version))
	}
	if err != nil && len(c.restores) > 0 && !login.HasRestic {
		result.Obstacles = []node.Failure{node.NoRestic}
	}
	for _, f := range result.Obstacles {
		remedy := "Make that file system larger."
		if errors.Is(f.Err(), restic.ErrUnusable) {
			remedy = resticRemedy(login)
		} else if errors.Is(f.Err(), node.ErrUnreadable) {
			remedy = "Check its route and firewall to the store. A directory must be mounted at the same path."
		}
		c.problemf("%s. %s", f.Error, remedy)
	}
}

func resticRemedy(login engine.RemoteHost) string {
	if login.HasRestic {
		return "On that host, " + restic.InstallAdvice + "."
	}
	return "Run `" + installCommand(login, "restic") + "` there. If that version is too old, " + restic.InstallAdvice + "."
}

// installCommand follows the distribution and those that it is derived from.
func installCommand(h engine.RemoteHost, program string) string {
	for _, id := range h.Distributions {
		switch id {
		case "debian", "ubuntu":
			return "apt-get update && apt-get install " + program
		case "rhel", "centos":
			if program == "restic" {
				return "dnf install epel-release && dnf install restic"
			}
			return "dnf install " + program
		case "fedora":
			return "dnf install " + program
		case "suse", "opensuse":
			return "zypper install " + program
		case "alpine":
			return "apk add " + program
		case "arch":
			return "pacman -S " + program
		}
	}
	return "PACKAGE-MANAGER install " + program
}
