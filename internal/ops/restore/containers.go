package restore

import (
	"cmp"
	"context"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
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
		stopped, err := c.Start(ctx)
		if err != nil {
			return nil, err
		}
		name := cmp.Or(c.Host, here)
		for _, s := range stopped {
			problems = append(problems, recovery.Problem{
				Node:   name,
				Reason: fmt.Sprintf("Container %s, which is outside the swarm, has been stopped since the restart of dockerd: %v.", s.Name, s.Err),
				Remedy: fmt.Sprintf("Correct the cause, and repeat this command. To leave it stopped, run `docker update --restart no %s` on %s.", s.Name, name),
			})
		}
	}
	return problems, nil
}
