package lab

import (
	"context"
	"sync"
	"time"

	"github.com/moby/moby/client"
)

// Additional states of a node; the others come from dockerd (inactive, pending, active, error,
// locked).
const (
	StateDown         = "down"   // dockerd does not run
	StateUnresponsive = "silent" // dockerd runs, but its API does not answer
	statusTimeout     = 2 * time.Second
)

// Status describes a node. EngineVersion is the version of the running dockerd, or of the executable
// if no dockerd answers.
type Status struct {
	Name          string `json:"name"`
	Role          Role   `json:"role"`
	Address       string `json:"address"`
	DockerHost    string `json:"docker_host"`
	DataRoot      string `json:"data_root"`
	PID           int    `json:"pid"`
	EngineVersion string `json:"engine_version"`
	State         string `json:"state"`
}

// List returns the status of all nodes. It takes at most 2 s.
func (l *Lab) List(ctx context.Context) []Status {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	all := make([]Status, len(l.nodes))
	var wg sync.WaitGroup
	for i, n := range l.nodes {
		wg.Go(func() { all[i] = n.status(ctx) })
	}
	wg.Wait()
	return all
}

func (n *Node) status(ctx context.Context) Status {
	s := Status{
		Name: n.Name, Role: n.Role, Address: n.Address.String(), DockerHost: n.DockerHost(),
		DataRoot: n.DataRoot(), PID: n.PID(), EngineVersion: n.EngineVersion, State: StateDown,
	}
	if s.PID == 0 {
		return s
	}
	s.State = StateUnresponsive
	_ = n.withClient(func(c *client.Client) error {
		res, err := c.Info(ctx, client.InfoOptions{})
		if err == nil {
			s.EngineVersion = res.Info.ServerVersion
			s.State = string(res.Info.Swarm.LocalNodeState)
		}
		return err
	})
	return s
}
