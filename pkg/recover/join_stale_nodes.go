package recover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
)

// namelessTimeout is how long a joining node may have no name. It reports its name after it has its
// certificate. That takes an election, at most 20 s, and the agent's next attempt, at most 8 s
// (swarmkit agent/config.go, maxSessionFailureBackoff).
const namelessTimeout = 30 * time.Second

// isNameless reports whether the node has a certificate and nothing else. That is what an
// interrupted join as a manager leaves, but a join under way looks the same. A node that
// was evicted is a worker and down.
func (n Node) isNameless() bool {
	isInactive := !n.Voter && !n.Ready
	return n.Hostname == "" && isInactive && (n.Manager || n.Down)
}

// isFailedJoin reports whether the node is left from an earlier join of the dockerd that is now the
// node self. A join can fail after the node has reported its name, for example because the port is in
// use (Docker 26.1.5). The leader lists that node as ready until its heartbeat expires, after 15 s. If
// the leader died at that time, the node may even have a vote (Docker 28.5.2) and no name yet; then
// its address decides (Docker 20.10.24).
func (n Node) isFailedJoin(self Node) bool {
	switch {
	case n.ID == self.ID || !n.Manager:
		return false
	case n.Addr != "" && self.Addr != "" && n.Addr != self.Addr: // another host, whatever its name
		return false
	case n.Voter && n.Hostname == "":
		return n.Addr != "" && n.Addr == self.Addr
	}
	return n.Hostname == self.Hostname && (!n.Voter || (n.Down && !n.Reachable))
}

// removeStaleNodes removes the node objects that failed joins of this recovery left. The
// host is in the swarm as self by now. Nodes from before the plan stay. A node that gets
// another name belongs to another join and stays too.
func (j *joiner) removeStaleNodes(ctx context.Context, self Node) error {
	left, err := j.staleNodes(ctx, self)
	if err != nil || len(left) == 0 {
		return err
	}
	began := time.Now()
	err = poll(ctx, leaderTimeout, "every node that joined with "+self.Hostname+" has a host name", func() (bool, error) {
		now, err := j.staleNodes(ctx, self)
		if err != nil {
			return false, err
		}
		left = slices.DeleteFunc(left, func(id string) bool { return !slices.Contains(now, id) })
		return len(left) == 0 || time.Since(began) > namelessTimeout, nil
	})
	if err != nil {
		return err
	}
	for _, id := range left {
		j.o.Progress(fmt.Sprintf("removing node %s, left by an interrupted join", id))
		if err := j.view.members().evict(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// staleNodes returns the IDs of nodes that are left from failed joins and that the plan did not know.
func (j *joiner) staleNodes(ctx context.Context, self Node) ([]string, error) {
	_, nodes, err := j.view.listNodes(ctx)
	if err != nil {
		return nil, err
	}
	listed, _ := nodeByID(nodes, self.ID)
	self.Hostname, self.Addr = cmp.Or(listed.Hostname, self.Hostname), listed.Addr // the operator may have named it by an ID
	var ids []string
	for _, n := range nodes {
		if !n.isNameless() && !n.isFailedJoin(self) {
			continue
		}
		known, err := j.knownToPlan(n.ID)
		if err != nil {
			return nil, err
		}
		if !known {
			ids = append(ids, n.ID)
		}
	}
	return ids, nil
}
