package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/gossip"
)

// Overlay finds managers that run without overlay networks, and restarts remote dockerd processes.
type Overlay interface {
	// Closed reports, in the order of addrs, which managers answer at their address but refuse
	// connections to port 7946. It returns within seconds.
	Closed(ctx context.Context, addrs []string) []bool
	// Restart restarts and unlocks the dockerd of another host if the quorum survives that, and
	// returns when the manager is reachable again.
	Restart(ctx context.Context, n Node, token string) error
}

// OverlayReporter is an optional interface of a Daemon.
type OverlayReporter interface {
	// Overlays reports whether the swarm has an overlay network, which may be the ingress network, and
	// whether this dockerd has joined one.
	Overlays(ctx context.Context) (exist, joined bool, err error)
}

const (
	noOverlay = "Overlay networks do not work on this node: port 7946/tcp refuses connections."
	// overlayRestarts allows for the unlock after each restart, which can cause the fault again.
	overlayRestarts = 5
	// taskReportDelay is the time for a restarted dockerd to report that its tasks have exited. Until
	// then they are listed as running, and their services must stay held.
	taskReportDelay = 5 * time.Second
)

// verifyOverlays restarts the recovered managers that have no overlay networks, and records a
// Problem for each one that is left. Without a ServicePlan it does nothing, because a restart
// could move a service away from its data. A finished recovery has released the services, so
// it only checks.
func (v *verifier) verifyOverlays(ctx context.Context) error {
	if v.o.Overlay == nil || v.plan().Services == nil {
		return nil
	}
	manager, nodes, err := v.view.listNodes(ctx)
	if err != nil {
		return err
	}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return !v.plan().recovers(n) })
	var problems []Problem
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.Addr)
	}
	for i, closed := range v.o.Overlay.Closed(ctx, addrs) {
		if !nodes[i].Reachable {
			continue // its port proves nothing
		}
		if !closed && !v.keepsOldGossip(ctx, nodes[i]) {
			continue
		}
		reason, err := v.repairOverlay(ctx, manager, nodes[i])
		if err != nil {
			return err
		}
		if name := nodes[i].Hostname; reason != "" {
			problems = append(problems, Problem{Kind: problemNoOverlay, Node: name, Reason: reason, Remedy: fmt.Sprintf(
				"Check that no firewall or other program blocks port 7946 on %s. %s", name, restartAdvice(name))})
		}
	}
	return v.replaceProblems(ctx, v.isRechecked(problemNoOverlay, nodes), problems...)
}

// recovers reports whether a node is a manager that the recovery has started, joined or promoted.
// After a loss of the quorum, that is every manager.
func (p *Plan) recovers(n Node) bool {
	return n.Voter && (p.disturbs(n.ID) || slices.ContainsFunc(p.Broken, func(b Broken) bool { return b.Hostname == n.Hostname }))
}

// repairOverlay returns the reason of a Problem if the node still has no overlay networks. It returns
// an error only if ctx is done, or this host's manager has not returned.
func (v *verifier) repairOverlay(ctx context.Context, manager Daemon, n Node) (reason string, fatal error) {
	own, here := v.daemonOfNode(ctx, n.ID)
	var fault string
	works := func(ctx context.Context) bool {
		if v.o.Overlay.Closed(ctx, []string{n.Addr})[0] {
			fault = noOverlay
			return closedHarmlessly(ctx, manager, own)
		}
		fault = outsideGossip
		return !v.keepsOldGossip(ctx, n)
	}
	if !v.journal.Recovered().IsZero() {
		if works(ctx) {
			return "", nil
		}
		return fault, nil
	}
	restarted := false
	restart := func(ctx context.Context) error {
		if err := v.refuseRestart(ctx, n, here); err != nil {
			return err
		}
		v.o.Progress(n.Hostname + " has no overlay networks: restarting its dockerd")
		restarted = true
		if !here {
			return v.o.Overlay.Restart(ctx, n, v.plan().Token)
		}
		fatal = v.restartHere(ctx, n)
		return fatal
	}
	err := gossip.Repair(ctx, overlayRestarts, works, func(ctx context.Context) error {
		return v.withRestartLease(ctx, manager, restart)
	})
	if fatal == nil && restarted {
		_ = await.Sleep(ctx, taskReportDelay) // ctx.Err is reported below
	}
	if fatal != nil || err == nil || ctx.Err() != nil {
		return "", errors.Join(fatal, ctx.Err())
	}
	return fmt.Sprintf("%s The recovery could not repair that: %v.", fault, err), nil
}

// keepsOldGossip reports whether a manager that has rejoined is in none of the overlay networks that it should be in.
// If dockerd needs over a second to announce that it leaves a swarm, its old gossip keeps the port until a restart
// (libnetwork networkdb, clusterLeave; 20.10.24 and 26.1.5, but not 28.5.2). A finished recovery leaves this check
// to mergeGossip, which waits for a manager that has just restarted.
func (v *verifier) keepsOldGossip(ctx context.Context, n Node) bool {
	merger, ok := v.o.Overlay.(GossipMerger)
	if !ok || !v.journal.Recovered().IsZero() {
		return false
	}
	outside, _ := merger.Outside(ctx) // mergeGossip reports the error
	if found, _ := nodeByID(outside, n.ID); !found.Ready {
		return false
	}
	own, here := v.daemonOfNode(ctx, n.ID)
	reporter, ok := own.(OverlayReporter)
	if !ok || here { // this host's dockerd has been restarted
		return false
	}
	_, joined, err := reporter.Overlays(ctx)
	return err == nil && !joined
}

// closedHarmlessly reports whether the swarm has no overlay network, or the node's own dockerd has
// joined one, so that the refusal comes from a firewall. own may be nil.
func closedHarmlessly(ctx context.Context, manager, own Daemon) bool {
	if own != nil {
		manager = own
	}
	reporter, ok := manager.(OverlayReporter)
	if !ok {
		return false
	}
	exist, joined, err := reporter.Overlays(ctx)
	return err == nil && (!exist || (joined && own != nil))
}

// daemonOfNode returns nil for a node that is neither this host nor a named one.
func (v *verifier) daemonOfNode(ctx context.Context, id string) (d Daemon, here bool) {
	for i, m := range append([]NamedDaemon{{Daemon: v.o.Gather.Survivor}}, v.o.Gather.Managers...) {
		if st, err := m.Daemon.Status(ctx); err == nil && st.NodeID == id {
			return m.Daemon, i == 0
		}
	}
	return nil, false
}

// refuseRestart returns ErrCostsQuorum if the other managers need the node for their quorum. For
// this host's node, it also checks that dockerd would start again.
func (v *verifier) refuseRestart(ctx context.Context, n Node, here bool) error {
	if here {
		if err := checkStop(ctx, v.o.Control); err != nil {
			return err
		}
	}
	_, nodes, err := v.view.listNodes(ctx)
	if err != nil {
		return err
	}
	s := Serving{Nodes: nodes}
	if v.plan().serves() {
		s.Strays = v.plan().Evidence.Serving.Strays
	}
	if s.tally().voters == 1 {
		return nil
	}
	n, _ = s.node(n.ID)
	return s.refuseStop(n)
}

// restartHere starts dockerd even if it did not stop cleanly. After a kill, restartSurvivor starts it,
// and the step unlocks it.
func (v *verifier) restartHere(ctx context.Context, n Node) error {
	if err := v.o.Control.Stop(ctx); err != nil {
		v.o.Progress(fmt.Sprintf("dockerd on %s did not stop cleanly: %v", n.Hostname, err))
	}
	if err := startAgain(ctx, v.o.Control); err != nil {
		return err
	}
	if v.plan().serves() { // the unlock key may be known only to the other managers
		if err := v.joiner.awaitVoter(ctx, Manager{Name: n.Hostname}, v.o.Gather.Survivor); err != nil {
			return err
		}
	}
	return v.awaitSurvivorReady(ctx)
}
