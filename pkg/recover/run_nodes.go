package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const nodeDown = "Docker lists this manager as down although it participates in raft, so it gets no tasks."

// verifyNodes checks that the recovered managers can run tasks. The overlay networks come last,
// because dockerd can lose them in any restart.
func (r *run) verifyNodes(ctx context.Context) error {
	if err := r.verifyRejoined(ctx); err != nil {
		return err
	}
	if err := r.verifyNotDown(ctx); err != nil {
		return err
	}
	if r.plan().Services == nil { // otherwise checkServices does it
		return r.verifyGossip(ctx)
	}
	return r.verifyOverlays(ctx)
}

// verifyNotDown records a Problem for each recovered manager that participates in raft while its node
// is down. SwarmKit can leave a node down if its old session expires just as it registers a new one.
// Only another registration corrects that, so this host's dockerd is restarted once, if the services
// are still held. The agents of other hosts accept no restart for this reason.
func (r *run) verifyNotDown(ctx context.Context) error {
	manager, nodes, err := r.awaitNotDown(ctx)
	if err != nil {
		return err
	}
	own := slices.IndexFunc(nodes, func(n Node) bool {
		if !r.staysDown(n) {
			return false
		}
		_, here := r.daemonOfNode(ctx, n.ID)
		return here
	})
	if own >= 0 && r.plan().Services != nil && r.journal.Recovered().IsZero() {
		id := nodes[own].ID
		restartErr := r.restartDown(ctx, manager, nodes[own])
		if restartErr != nil && !errors.Is(restartErr, ErrTimeout) {
			return restartErr
		}
		if _, nodes, err = r.view.listNodes(ctx); err != nil {
			return errors.Join(restartErr, err)
		}
		// A manager that is back in raft but still down is a Problem. Any other timeout ends the run.
		if n, _ := nodeByID(nodes, id); restartErr != nil && !r.staysDown(n) {
			return restartErr
		}
	}
	var problems []Problem
	for _, n := range nodes {
		if r.staysDown(n) {
			problems = append(problems, Problem{Kind: problemNodeDown, Node: n.Hostname, Reason: nodeDown, Remedy: fmt.Sprintf(
				"Check that %s can reach port 2377 of the leader. %s", n.Hostname, restartAdvice(n.Hostname))})
		}
	}
	return r.replaceProblems(ctx, r.isRechecked(problemNodeDown, nodes), problems...)
}

func (r *run) staysDown(n Node) bool { return n.Reachable && n.Down && r.plan().recovers(n) }

// awaitNotDown returns all nodes when no recovered manager is down, or after downTimeout.
func (r *run) awaitNotDown(ctx context.Context) (manager Survivor, nodes []Node, err error) {
	waited := poll(ctx, downTimeout, "no manager is down", func() (bool, error) {
		manager, nodes, err = r.view.listNodes(ctx) // not bound by downTimeout, because an election can take longer
		return !slices.ContainsFunc(nodes, r.staysDown), err
	})
	return manager, nodes, cmp.Or(err, ignoreTimeout(waited))
}

// restartDown restarts this host's dockerd if that is safe. It returns an error only if ctx is done,
// or the node is not ready afterwards.
func (r *run) restartDown(ctx context.Context, manager Daemon, n Node) (fatal error) {
	err := r.withRestartLease(ctx, manager, func(ctx context.Context) error {
		if err := r.refuseRestart(ctx, n, true); err != nil {
			return err
		}
		r.o.Progress("Docker lists " + n.Hostname + " as down: restarting its dockerd")
		if fatal = r.restartHere(ctx, n); fatal != nil {
			return fatal
		}
		return await.Sleep(ctx, taskReportDelay)
	})
	if err != nil && fatal == nil && ctx.Err() == nil {
		r.o.Progress(fmt.Sprintf("Docker lists %s as down, and its dockerd could not be restarted: %v", n.Hostname, err))
	}
	return errors.Join(fatal, ctx.Err())
}

func (r *run) withRestartLease(ctx context.Context, manager Daemon, restart func(context.Context) error) error {
	if r.plan().serves() { // the whole run holds the lease
		return restart(ctx)
	}
	return r.withLease(ctx, manager, restart)
}

// isRechecked selects the problems of one kind, except for an unreachable manager, which cannot be checked.
func (r *run) isRechecked(kind string, nodes []Node) func(Problem) bool {
	return func(p Problem) bool {
		return p.kind() == kind &&
			!slices.ContainsFunc(nodes, func(n Node) bool { return n.Hostname == p.Node && r.plan().recovers(n) && !n.Reachable })
	}
}

func restartAdvice(host string) string {
	return fmt.Sprintf("Then restart and unlock dockerd on %s, once `swarmdr quorum --safe-to-stop` and `swarmdr services --if-stopped %[1]s` show that this is safe.", host)
}
