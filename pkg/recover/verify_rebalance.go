package recover

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// settlePeriod is how long all tasks must run before they count as settled, settleTimeout how
// long to wait for that. A swarm notices a dead node within 15 s.
const (
	settlePeriod  = 20 * time.Second
	settleTimeout = 90 * time.Second
)

// updateStartTimeout is how long an update may take to begin. If it has no task to replace, it
// never begins (swarmkit manager/orchestrator/update/updater.go, Run).
const updateStartTimeout = 30 * time.Second

const updateCompleted = "completed"

// Service is a service with its tasks. Tasks counts, by node ID, the tasks that run and should run.
// Bound means that they must not be spread: placement rules decide where they run, or they have data
// on their nodes. Updating means that an update is under way. Ended is the result of the last update
// as dockerd reports it. It is empty as soon as another update is requested.
type Service struct {
	ID, Name                    string
	Replicated, Bound, Updating bool
	Ended                       string
	Desired                     int
	Tasks                       map[string]int
}

// Running returns the number of its tasks that run.
func (s Service) Running() int {
	n := 0
	for _, tasks := range s.Tasks {
		n += tasks
	}
	return n
}

// Pile is a service whose tasks run on fewer nodes than they could.
type Pile struct {
	ID, Name string
	// Tasks run on Nodes of the Free nodes that accept tasks.
	Tasks, Nodes, Free int
}

func (p Pile) String() string {
	return fmt.Sprintf("the %d tasks of service %s run on %d of %d nodes", p.Tasks, p.Name, p.Nodes, p.Free)
}

// findPiles returns the services whose tasks ended up on few nodes while the others were unavailable.
// dockerd does not move running tasks. free are the IDs of the nodes that accept tasks. Global
// services, and those that are bound to nodes, do not count.
func findPiles(services []Service, free []string) []Pile {
	var piles []Pile
	for _, s := range services {
		if !s.Replicated || s.Bound {
			continue
		}
		maxTasks := 0
		for _, tasks := range s.Tasks {
			maxTasks = max(maxTasks, tasks)
		}
		minTasks := maxTasks
		for _, id := range free {
			minTasks = min(minTasks, s.Tasks[id])
		}
		if maxTasks-minTasks > 1 {
			piles = append(piles, Pile{s.ID, s.Name, s.Running(), len(s.Tasks), len(free)})
		}
	}
	slices.SortFunc(piles, func(a, b Pile) int { return b.Tasks*a.Nodes - a.Tasks*b.Nodes })
	return piles
}

func (v *verifier) piles(ctx context.Context) ([]Pile, error) {
	services, err := v.o.Gather.Survivor.Services(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := v.o.Gather.Survivor.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	var free []string
	for _, n := range nodes {
		if n.Free {
			free = append(free, n.ID)
		}
	}
	return findPiles(services, free), nil
}

// rebalance updates the services that pile up, one after the other. After an interruption
// it finds the remaining ones.
func (v *verifier) rebalance(ctx context.Context) error {
	if err := v.awaitSettledTasks(ctx); err != nil {
		return err
	}
	piles, err := v.piles(ctx)
	if err != nil {
		return err
	}
	for _, p := range piles {
		v.o.Progress(p.String() + ": updating it")
		if err := v.o.Gather.Survivor.ForceUpdate(ctx, p.ID); err != nil {
			return fmt.Errorf("update service %s: %w", p.Name, err)
		}
		if err := v.awaitUpdate(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// awaitSettledTasks waits until all tasks have run for a while. The tasks of a stopped manager are
// listed as running until the swarm notices. If a service never converges, the others are spread
// anyway.
func (v *verifier) awaitSettledTasks(ctx context.Context) error {
	var settled stopwatch
	err := poll(ctx, settleTimeout, "all tasks are running", func() (bool, error) {
		services, err := v.o.Gather.Survivor.Services(ctx) // fails during an election
		running := err == nil && !slices.ContainsFunc(services, func(s Service) bool { return s.Updating || s.Running() < s.Desired })
		return settled.exceeds(running, settlePeriod), nil
	})
	return ignoreTimeout(err)
}

// awaitUpdate waits until the update has ended. The update begins some time after the
// request.
func (v *verifier) awaitUpdate(ctx context.Context, p Pile) error {
	asked := time.Now()
	return poll(ctx, v.o.Wait, "service "+p.Name+" has converged", func() (bool, error) {
		services, err := v.o.Gather.Survivor.Services(ctx)
		if err != nil {
			return false, nil //nolint:nilerr // an election may be under way
		}
		s, ok := find.First(services, func(s Service) bool { return s.ID == p.ID })
		if !ok {
			return true, nil
		}
		if s.Ended != "" && s.Ended != updateCompleted {
			v.o.Progress(fmt.Sprintf("the update of service %s ended in state %s. Run `docker service ps %s` to see why", p.Name, s.Ended, p.Name))
			return true, nil
		}
		over := s.Ended != "" || (!s.Updating && time.Since(asked) > updateStartTimeout)
		return over && s.Running() >= s.Desired, nil
	})
}

// reportPiles names the services that pile up, if the plan does not rebalance them.
func (v *verifier) reportPiles(ctx context.Context) error {
	if slices.ContainsFunc(v.plan().Steps, func(s Step) bool { return s.Kind == StepRebalance }) {
		return nil
	}
	piles, err := v.piles(ctx)
	for _, p := range piles {
		v.o.Progress(p.String() + ". To spread them, run `docker service update --force " + p.Name + "`")
	}
	return err
}
