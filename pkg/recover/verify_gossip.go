package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/gossip"
)

// GossipMerger is an optional interface of an Overlay.
type GossipMerger interface {
	// Outside returns the nodes that are not down, and are not gossip peers of this host's manager. It sets
	// their ID, Hostname, Host, Manager and Ready.
	Outside(ctx context.Context) ([]Node, error)
	// Introduce makes a node and this host's manager exchange their gossip state. keys are the gossip
	// keys. It is called concurrently, and returns within seconds.
	Introduce(ctx context.Context, n Node, keys [][]byte) error
}

const (
	outsideGossip = "The node is outside the managers' gossip, so overlay networks do not connect it with them."
	// gossipTimeout allows for a worker that has yet to connect and to receive the gossip keys.
	gossipTimeout  = 45 * time.Second
	gossipInterval = time.Second
)

// gossipCheck compares the gossip of this host's manager with the nodes.
type gossipCheck struct {
	overlay  Overlay
	manager  Daemon
	cluster  func() (*api.Cluster, error)
	progress func(string)
	// known are the earlier problems. A node without overlay networks is not reported twice.
	known []Problem
}

func (v *verifier) mergeGossip(ctx context.Context) (problems []Problem, ids []string, err error) {
	return gossipCheck{v.o.Overlay, v.o.Gather.Survivor, v.joiner.signingCluster, v.o.Progress, v.journal.Problems}.merge(ctx)
}

// verifyGossip is for a swarm without services. A split would otherwise show only with the first overlay network.
func (v *verifier) verifyGossip(ctx context.Context) error {
	if !v.o.Gather.ProtectServices {
		return nil
	}
	split, _, err := v.mergeGossip(ctx)
	if err != nil {
		return err
	}
	return v.replaceProblems(ctx, hasKind(problemOutsideGossip), split...)
}

// merge introduces the nodes outside the gossip to this manager, and returns a Problem for each
// one that stays outside, and their IDs.
func (c gossipCheck) merge(ctx context.Context) (problems []Problem, ids []string, err error) {
	merger, ok := c.overlay.(GossipMerger)
	if !ok {
		return nil, nil, nil
	}
	keys := sync.OnceValues(c.keys)
	for begin, announced := time.Now(), false; ; {
		nodes, err := merger.Outside(ctx)
		nodes = slices.DeleteFunc(nodes, func(n Node) bool {
			return slices.ContainsFunc(c.known, func(p Problem) bool { return p.Node == n.Hostname && p.Kind == problemNoOverlay })
		})
		problems, ids = nil, nil
		for i, failure := range introduceAll(ctx, merger, nodes, keys) {
			if n := nodes[i]; n.Ready || errors.Is(failure, gossip.ErrOtherKeys) {
				problems = append(problems, c.problem(ctx, n, failure))
				ids = append(ids, n.ID)
			}
		}
		isLate := time.Since(begin) > gossipTimeout
		if err != nil && isLate { // until then, an election may be the cause
			c.progress(fmt.Sprintf("warning: the gossip of the overlay networks cannot be checked: %v", err))
		}
		if (err == nil && len(problems) == 0) || isLate {
			return problems, ids, nil
		}
		if len(problems) > 0 && !announced && time.Since(begin) > gossipInterval {
			announced = true
			c.progress("waiting for " + problems[0].Node + " to join the gossip of the overlay networks")
		}
		if err := await.Sleep(ctx, gossipInterval); err != nil {
			return nil, nil, err
		}
	}
}

func introduceAll(ctx context.Context, merger GossipMerger, nodes []Node, keys func() ([][]byte, error)) []error {
	failures := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		known, err := keys()
		failures[i] = err
		if err == nil {
			wg.Go(func() { failures[i] = merger.Introduce(ctx, n, known) })
		}
	}
	wg.Wait()
	return failures
}

func (c gossipCheck) keys() ([][]byte, error) {
	cluster, err := c.cluster()
	if err != nil {
		return nil, err
	}
	return gossipKeys(cluster), nil
}

func (c gossipCheck) problem(ctx context.Context, n Node, failure error) Problem {
	p := Problem{Kind: problemOutsideGossip, Node: n.Hostname, Reason: outsideGossip, Remedy: fmt.Sprintf("Check that 7946/tcp and 7946/udp are open between %s and the managers. ", n.Hostname)}
	nodes, _ := c.manager.Nodes(ctx) // the advice is useful without the address too
	leader, _ := find.First(nodes, func(n Node) bool { return n.Leader })
	command := "swarmdr recover worker --managers " + cmp.Or(leader.Addr, "ADDRESS")
	switch {
	case n.Manager:
		p.Remedy += restartAdvice(n.Hostname)
	case errors.Is(failure, gossip.ErrOtherKeys):
		p.Reason += " It has other gossip keys."
		p.Remedy = fmt.Sprintf("Run `%s --restart` on %s, which restarts its containers. Then repeat this command.", command, n.Hostname)
	default:
		p.Remedy += fmt.Sprintf("Then run `%s` on %s, and repeat this command.", command, n.Hostname)
	}
	return p
}

// checkGossip ends a rollback. It needs a leader, so it does nothing while the old swarm has no quorum.
func (j *Journal) checkGossip(ctx context.Context, o RollbackOptions) (err error) {
	e := &j.Plan.Evidence
	if o.Overlay == nil || clusterOf(e.Dir) != e.Contents.ClusterID {
		return nil
	}
	leads := false
	if len(e.answering(ctx, o.Prober))+1 >= e.majority() {
		_ = poll(ctx, electionTimeout, "the swarm has a leader", func() (bool, error) { // GossipChecked stays false after a timeout
			st, err := o.Survivor.Status(ctx)
			leads = err == nil && st.Control && hasLeader(ctx, o.Survivor)
			cannotLead := err == nil && st.State != StatePending && st.State != StateActive
			return leads || cannotLead, nil
		})
	}
	if !leads {
		return nil
	}
	cluster := func() (*api.Cluster, error) { return clusterIn(e.Dir, o.Key) }
	if j.Problems, _, err = (gossipCheck{o.Overlay, o.Survivor, cluster, func(string) {}, nil}).merge(ctx); err != nil {
		return err
	}
	j.Undo.GossipChecked = true
	if err := j.save(); err != nil || len(j.Problems) == 0 {
		return err
	}
	return fmt.Errorf("the recovery is rolled back, but %w", ErrServicesDown)
}
