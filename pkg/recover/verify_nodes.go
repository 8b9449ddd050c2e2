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
func (v *verifier) verifyNodes(ctx context.Context) error {
	if err := v.verifyRejoined(ctx); err != nil {
		return err
	}
	if err := v.verifyNotDown(ctx); err != nil {
		return err
	}
	if v.plan().Services == nil { // otherwise checkServices does it
		return v.verifyGossip(ctx)
	}
	return v.verifyOverlays(ctx)
}

// verifyNotDown records a Problem for each recovered manager that participates in raft while its node
// is down. SwarmKit can leave a node down if its old session expires just as it registers a new one.
// Only another registration corrects that, so this host's dockerd is restarted once, if the services
// are still held. The agents of other hosts accept no restart for this reason.
func (v *verifier) verifyNotDown(ctx context.Context) error {
	manager, nodes, err := v.awaitNotDown(ctx)
	if err != nil {
		return err
	}
	own := slices.IndexFunc(nodes, func(n Node) bool {
		if !v.staysDown(n) {
			return false
		}
		_, here := v.daemonOfNode(ctx, n.ID)
		return here
	})
	if own >= 0 && v.plan().Services != nil && v.journal.Recovered().IsZero() {
		id := nodes[own].ID
		restartErr := v.restartDown(ctx, manager, nodes[own])
		if restartErr != nil && !errors.Is(restartErr, ErrTimeout) {
			return restartErr
		}
		if _, nodes, err = v.view.listNodes(ctx); err != nil {
			return errors.Join(restartErr, err)
		}
		// A manager that is back in raft but still down is a Problem. Any other timeout ends the run.
		if n, _ := nodeByID(nodes, id); restartErr != nil && !v.staysDown(n) {
			return restartErr
		}
	}
	var problems []Problem
	for _, n := range nodes {
		if v.staysDown(n) {
			problems = append(problems, Problem{Kind: problemNodeDown, Node: n.Hostname, Reason: nodeDown, Remedy: fmt.Sprintf(
				"Check that %s can reach port 2377 of the leader. %s", n.Hostname, restartAdvice(n.Hostname))})
		}
	}
	return v.replaceProblems(ctx, v.isRechecked(problemNodeDown, nodes), problems...)
}

func (v *verifier) staysDown(n Node) bool { return n.Reachable && n.Down && v.plan().recovers(n) }

// awaitNotDown returns all nodes when no recovered manager is down, or after downTimeout.
func (v *verifier) awaitNotDown(ctx context.Context) (manager Survivor, nodes []Node, err error) {
	waited := poll(ctx, downTimeout, "no manager is down", func() (bool, error) {
		manager, nodes, err = v.view.listNodes(ctx) // not bound by downTimeout, because an election can take longer
		return !slices.ContainsFunc(nodes, v.staysDown), err
	})
	return manager, nodes, cmp.Or(err, ignoreTimeout(waited))
}

// restartDown restarts this host's dockerd if that is safe. It returns an error only if ctx is done,
// or the node is not ready afterwards.
func (v *verifier) restartDown(ctx context.Context, manager Daemon, n Node) (fatal error) {
	err := v.withRestartLease(ctx, manager, func(ctx context.Context) error {
		if err := v.refuseRestart(ctx, n, true); err != nil {
			return err
		}
		v.o.Progress("Docker lists " + n.Hostname + " as down: restarting its dockerd")
		if fatal = v.restartHere(ctx, n); fatal != nil {
			return fatal
		}
		return await.Sleep(ctx, taskReportDelay)
	})
	if err != nil && fatal == nil && ctx.Err() == nil {
		v.o.Progress(fmt.Sprintf("Docker lists %s as down, and its dockerd could not be restarted: %v", n.Hostname, err))
	}
	return errors.Join(fatal, ctx.Err())
}

func (v *verifier) withRestartLease(ctx context.Context, manager Daemon, restart func(context.Context) error) error {
	if v.plan().serves() { // the whole run holds the lease
		return restart(ctx)
	}
	return v.withLease(ctx, manager, restart)
}

// isRechecked selects the problems of one kind, except for an unreachable manager, which cannot be checked.
func (v *verifier) isRechecked(kind string, nodes []Node) func(Problem) bool {
	return func(p Problem) bool {
		isUnreachable := func(n Node) bool { return n.Hostname == p.Node && v.plan().recovers(n) && !n.Reachable }
		return p.Kind == kind && !slices.ContainsFunc(nodes, isUnreachable)
	}
}

func restartAdvice(host string) string {
	return fmt.Sprintf("Then restart and unlock dockerd on %s, once `swarmdr quorum --safe-to-stop` and `swarmdr services --if-stopped %[1]s` show that this is safe.", host)
}
