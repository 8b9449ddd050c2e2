package recover

import (
	"cmp"
	"context"
)

// ContainerStarter is an optional interface of an Overlay. It starts the containers outside the swarm that Docker
// could not restart, usually because their overlay networks were missing then. It also connects them again to the
// networks that they lost when their host left the swarm.
type ContainerStarter interface {
	// NoteContainers is called with the name of one of GatherOptions.Managers before its agent stops dockerd,
	// and before it leaves the swarm.
	NoteContainers(ctx context.Context, manager string) error
	// StartContainers starts those containers, and the ones that Control has stopped on this host, whose name is
	// here. It returns a Problem for each that stays stopped or disconnected, and can be repeated.
	StartContainers(ctx context.Context, here string) ([]Problem, error)
}

func (p *placer) startContainers(ctx context.Context) error {
	starter, ok := p.o.Overlay.(ContainerStarter)
	if !ok {
		return nil
	}
	stopped, err := starter.StartContainers(ctx, cmp.Or(p.plan().Evidence.Hostname, "this host"))
	if err != nil {
		return err
	}
	for i := range stopped {
		stopped[i].Kind = problemContainer
	}
	return p.replaceProblems(ctx, hasKind(problemContainer), stopped...)
}
