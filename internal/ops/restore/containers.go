package restore

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

var _ recovery.ContainerStarter = overlay{}

// containersOf returns the containers of a named manager.
func (o overlay) containersOf(name string) (c dockerd.Containers, found bool) {
	c = o.target.outage.Containers()
	for _, m := range o.target.managers {
		if m.Name == name {
			c.Client, c.Host = m.Client, name
			return c, true
		}
	}
	return c, false
}

func (o overlay) NoteContainers(ctx context.Context, manager string) error {
	if c, found := o.containersOf(manager); found {
		return c.Note(ctx)
	}
	return nil
}

func (o overlay) StartContainers(ctx context.Context, here string) (problems []recovery.Problem, err error) {
	hosts := []dockerd.Containers{o.target.outage.Containers()}
	for _, m := range o.target.managers {
		c, _ := o.containersOf(m.Name)
		hosts = append(hosts, c)
	}
	for _, c := range hosts {
		failed, err := c.Start(ctx)
		if err != nil {
			return nil, err
		}
		for _, f := range failed {
			problems = append(problems, containerProblem(cmp.Or(c.Host, here), f))
		}
	}
	return problems, nil
}

func containerProblem(host string, f dockerd.FailedContainer) recovery.Problem {
	if f.Lost == nil {
		return recovery.Problem{
			Node:   host,
			Reason: fmt.Sprintf("Container %s, which is outside the swarm, has been stopped since the restart of dockerd: %v.", f.Name, f.Err),
			Remedy: fmt.Sprintf("Correct the cause, and repeat this command. To leave it stopped, run `docker update --restart no %s` on %s.", f.Name, host),
		}
	}
	network := f.Lost.Network
	if a := f.Lost.Addresses; a != nil && a.IPv4Address.IsValid() {
		network += " at " + a.IPv4Address.String()
	}
	connect := []string{"docker", "network", "connect"}
	for _, alias := range f.Lost.Aliases {
		connect = append(connect, "--alias", sanitize.ShellWord(alias))
	}
	connect = append(connect, sanitize.ShellWord(f.Lost.Network), f.Name)
	return recovery.Problem{
		Node:   host,
		Reason: fmt.Sprintf("Container %s, which is outside the swarm, could not be connected to network %s again: %v.", f.Name, network, f.Err),
		Remedy: fmt.Sprintf("Correct the cause or remove the container, and repeat this command. To connect it at any free address, run `%s` on %s.", strings.Join(connect, " "), host),
	}
}
