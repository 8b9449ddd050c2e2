package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const (
	nodeDown = "Docker lists this manager as down although it participates in raft, so it gets no tasks."
	// registerTimeout is how long a manager may stay down. A node retries its registration within 8 s.
	registerTimeout = 30 * time.Second
)

// verifyNodes checks that the recovered managers can run tasks. The overlay networks come last,
// because dockerd can lose them in any restart.
func (r *run) verifyNodes(ctx context.Context) error {
	if err := r.verifyNotDown(ctx); err != nil {
		return err
	}
	return r.verifyOverlays(ctx)
}

// verifyNotDown records a Problem for each recovered manager that participates in raft while its node
// is down. A node stays down if its old session expires just as it registers a new one. Only another
// registration corrects that, so this host's dockerd is restarted once, under the conditions of
// verifyOverlays. The agents of other hosts accept no restart for this reason.
func (r *run) verifyNotDown(ctx context.Context) error {
	if r.plan().Services == nil {
		return nil
	}
	manager, down, err := r.awaitNotDown(ctx)
	if err != nil {
		return err
	}
	for _, n := range down {
		if _, here := r.daemonOfNode(ctx, n.ID); !here || !r.journal.Finished.IsZero() {
			continue
		}
		if err := r.restartDown(ctx, manager, n); err != nil {
			return err
		}
		if _, down, err = r.awaitNotDown(ctx); err != nil {
			return err
		}
		break
	}
	_, nodes, err := r.listNodes(ctx)
	if err != nil {
		return err
	}
	problems := r.uncheckedProblems(nodeDown, nodes)
	for _, n := range down {
		problems = append(problems, Problem{Node: n.Hostname, Reason: nodeDown, Remedy: fmt.Sprintf(
			"Check that %s can reach port 2377 of the leader. %s", n.Hostname, restartAdvice(n.Hostname))})
	}
	return r.saveProblems(ctx, problems)
}

// awaitNotDown returns the recovered managers that are reachable but still down after registerTimeout.
func (r *run) awaitNotDown(ctx context.Context) (manager Survivor, down []Node, err error) {
	for begin := time.Now(); ; {
		var nodes []Node
		if manager, nodes, err = r.listNodes(ctx); err != nil {
			return nil, nil, err
		}
		down = slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return !r.plan().recovers(n) || !n.Reachable || !n.Down })
		if len(down) == 0 || time.Since(begin) >= registerTimeout {
			return manager, down, nil
		}
		if err := await.Sleep(ctx, time.Second); err != nil {
			return nil, nil, err
		}
	}
}

// restartDown restarts this host's dockerd if that is safe. It returns an error only if ctx is done,
// or the manager has not returned.
func (r *run) restartDown(ctx context.Context, manager Daemon, n Node) (fatal error) {
	err := r.withRestartLease(ctx, manager, func(ctx context.Context) error {
		if err := r.refuseRestart(ctx, n); err != nil {
			return err
		}
		if err := checkStop(ctx, r.o.Control); err != nil {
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

// uncheckedProblems returns the journal's problems without those that start with reason. The problem
// of an unreachable manager stays, because it cannot be checked.
func (r *run) uncheckedProblems(reason string, nodes []Node) []Problem {
	return slices.DeleteFunc(slices.Clone(r.journal.Problems), func(p Problem) bool {
		return strings.HasPrefix(p.Reason, reason) &&
			!slices.ContainsFunc(nodes, func(n Node) bool { return n.Hostname == p.Node && r.plan().recovers(n) && !n.Reachable })
	})
}

func (r *run) saveProblems(ctx context.Context, problems []Problem) error {
	if err := ctx.Err(); err != nil || slices.Equal(problems, r.journal.Problems) {
		return err
	}
	r.journal.Problems = problems
	return r.journal.save()
}

func restartAdvice(host string) string {
	return fmt.Sprintf("Then restart and unlock dockerd on %s, once `swarmdr quorum --safe-to-stop` and `swarmdr services --if-stopped %[1]s` show that this is safe.", host)
}
