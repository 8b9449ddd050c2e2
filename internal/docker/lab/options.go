package lab

import (
	"cmp"
	"fmt"
	"net/netip"
	"os"
)

// Limits of a lab. Docker advises against more than seven managers.
const (
	MaxManagers = 9
	MaxWorkers  = 90
)

// DefaultSubnet is the default network of a lab.
const DefaultSubnet = "10.99.0.0/24"

// Options describe a new lab. The zero value means a single manager in
// DefaultDir.
type Options struct {
	Dir      string // default DefaultDir
	Subnet   string // IPv4, /24 or wider; default DefaultSubnet
	Managers int    // 1 to MaxManagers; default 1
	Workers  int    // 0 to MaxWorkers
	Autolock bool
	// Dockerd is the path of dockerd. The default is dockerd on PATH, then /usr/sbin/dockerd. It uses
	// the containerd in the same directory, or in bin of the same tree.
	Dockerd string
	// Swarmdr is the executable for the task image, which the nodes' configuration also calls to stop
	// and start dockerd. It must be static. The default is this process's own.
	Swarmdr string
	// TaskProgram replaces Swarmdr in the task image, if it is set. It must be static, and its path absolute.
	TaskProgram string
	// DaemonEnv has further variables for dockerd and containerd, as NAME=VALUE.
	DaemonEnv []string
	// KeepOnError leaves an incomplete lab for inspection.
	KeepOnError bool
	// Report is the Report of the lab.
	Report func(line string)
}

// Validate checks the options without using anything on this machine.
func (o Options) Validate() error {
	o = o.withDefaults()
	if o.Managers < 1 || o.Managers > MaxManagers {
		return fmt.Errorf("%d managers: expected 1 to %d", o.Managers, MaxManagers)
	}
	if o.Workers < 0 || o.Workers > MaxWorkers {
		return fmt.Errorf("%d workers: expected 0 to %d", o.Workers, MaxWorkers)
	}
	_, err := parseSubnet(o.Subnet)
	return err
}

func (o Options) withDefaults() Options {
	o.Dir = cmp.Or(o.Dir, DefaultDir)
	o.Subnet = cmp.Or(o.Subnet, DefaultSubnet)
	o.Managers = cmp.Or(o.Managers, 1)
	return o
}

func parseSubnet(s string) (netip.Prefix, error) {
	p, err := netip.ParsePrefix(s)
	if err != nil {
		return p, fmt.Errorf("parse subnet: %v", err)
	}
	if !p.Addr().Is4() || p.Bits() > 24 || p.Bits() < 8 {
		return p, fmt.Errorf("subnet %s: expected IPv4, /8 to /24", s)
	}
	return p.Masked(), nil
}

// plan names the nodes and assigns their addresses: managers from .11 on,
// workers from .101 on.
func (o Options) plan(dockerd, version string) ([]nodeState, error) {
	subnet, err := parseSubnet(o.Subnet)
	if err != nil {
		return nil, err
	}
	var nodes []nodeState
	add := func(prefix string, role Role, count int, base byte) {
		for i := range count {
			nodes = append(nodes, nodeState{
				Name: fmt.Sprintf("%s%d", prefix, i+1), Role: role,
				Address: hostAddr(subnet, base+byte(i)),
				Dockerd: dockerd, EngineVersion: version,
			})
		}
	}
	add("m", Manager, o.Managers, 11)
	add("w", Worker, o.Workers, 101)
	return nodes, nil
}

func hostAddr(subnet netip.Prefix, last byte) netip.Addr {
	a := subnet.Addr().As4()
	a[3] = last
	return netip.AddrFrom4(a)
}

func requireRoot() error {
	if os.Geteuid() != 0 {
		return ErrNotRoot
	}
	return nil
}
