package lab

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"

	"github.com/moby/moby/client"
)

// Role is the original role of a node. Promotion and demotion do not change it.
type Role string

// The roles.
const (
	Manager Role = "manager"
	Worker  Role = "worker"
)

// Node is one host of a lab.
type Node struct {
	nodeState
	lab *Lab
}

// Dir returns the directory with all files of the node.
func (n *Node) Dir() string { return filepath.Join(n.lab.dir, n.Name) }

// DockerHost returns the node's API as a docker host URL.
func (n *Node) DockerHost() string { return n.engine().Host() }

// DataRoot returns dockerd's data root.
func (n *Node) DataRoot() string { return n.engine().DataRoot() }

// SwarmDir returns the swarm directory below the data root.
func (n *Node) SwarmDir() string { return filepath.Join(n.DataRoot(), "swarm") }

// ConfigFile returns the path of swarmdr's configuration for this node.
func (n *Node) ConfigFile() string { return n.path("swarmdr.yaml") }

// NetNS returns the file of the node's network namespace, for setns and nsenter.
func (n *Node) NetNS() string { return n.path("net") }

// LogFile returns the path of dockerd's log.
func (n *Node) LogFile() string { return n.path("dockerd.log") }

// Client returns a client for the node's dockerd. It connects on first use. The caller must close it.
func (n *Node) Client() (*client.Client, error) {
	c, err := client.New(client.WithHost(n.DockerHost()))
	if err != nil {
		return nil, fmt.Errorf("open client of %s: %v", n.Name, err)
	}
	return c, nil
}

func (n *Node) withClient(f func(*client.Client) error) error {
	c, err := n.Client()
	if err != nil {
		return err
	}
	return errors.Join(f(c), c.Close())
}

func (n *Node) path(name string) string { return filepath.Join(n.Dir(), name) }

func (n *Node) utsPath() string { return n.path("uts") }

// PID returns the process ID of the running dockerd, 0 if there is none.
func (n *Node) PID() int {
	if running := n.running(dockerdComm); len(running) > 0 {
		return running[0].pid
	}
	return 0
}

// each runs f on all nodes at once, waits for all, and joins their errors.
func each(nodes []*Node, f func(*Node) error) error {
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() { errs[i] = f(n) })
	}
	wg.Wait()
	return errors.Join(errs...)
}
