package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// Quorum returns the leader's view of the managers. It needs a leader.
func (c *Client) Quorum(ctx context.Context) (quorum.View, error) {
	list, err := c.nodes(ctx)
	if err != nil {
		return quorum.View{}, err
	}
	if len(list) == 0 { // a restarted leader answers from an empty store until the next election
		return quorum.View{}, fmt.Errorf("list nodes: %w", ErrNoLeader)
	}
	view := quorum.View{LeaderKnown: true, At: time.Now(), Down: downNodes(list)}
	for _, n := range list {
		ready := n.Status.State == swarm.NodeStateReady && n.Spec.Availability == swarm.NodeAvailabilityActive
		switch {
		case n.ManagerStatus != nil:
			v := voter(n)
			v.Successor = successorOf(n, list)
			view.Voters = append(view.Voters, v)
		case n.Spec.Role == swarm.NodeRoleManager:
			view.StaleNodes = append(view.StaleNodes, quorum.StaleNode{
				ID: n.ID, Name: sanitize.Text(n.Description.Hostname), Addr: n.Status.Addr, Ready: n.Status.State == swarm.NodeStateReady, Changed: n.UpdatedAt,
			})
		case ready:
			view.Workers++
		}
	}
	if !slices.ContainsFunc(view.Voters, func(v quorum.Voter) bool { return v.Leader }) {
		for i := range view.Voters {
			view.Voters[i].Reach = quorum.Unknown // only a leader tracks reachability
		}
	}
	return view, nil
}

// RotatesCA reports whether a rotation of the CA is in progress. It needs a leader.
func (c *Client) RotatesCA(ctx context.Context) (bool, error) {
	s, err := c.swarm(ctx, "read swarm")
	return s.Swarm.RootRotationInProgress, err
}

func downNodes(list []swarm.Node) (names []string) {
	for _, n := range list {
		if n.Status.State == swarm.NodeStateDown {
			names = append(names, sanitize.Text(cmp.Or(n.Description.Hostname, n.ID)))
		}
	}
	return names
}

func successorOf(old swarm.Node, list []swarm.Node) (id string) {
	entry := func(n swarm.Node) quorum.NodeEntry {
		return quorum.NodeEntry{ID: n.ID, Hostname: n.Description.Hostname, Host: n.Status.Addr, Ready: n.Status.State == swarm.NodeStateReady}
	}
	for _, n := range list {
		if old.Status.State == swarm.NodeStateDown && entry(n).Succeeds(entry(old)) {
			return n.ID
		}
	}
	return ""
}

func voter(n swarm.Node) quorum.Voter {
	return quorum.Voter{
		ID: n.ID, Hostname: sanitize.Text(n.Description.Hostname), Addr: n.ManagerStatus.Addr, Leader: n.ManagerStatus.Leader,
		Reach: quorum.ParseReach(string(n.ManagerStatus.Reachability)), Labels: n.Spec.Labels,
		Availability: string(n.Spec.Availability), State: string(n.Status.State), Changed: n.UpdatedAt, Engine: sanitize.Text(n.Description.Engine.EngineVersion),
	}
}

// Tasks counts the tasks that run on each of the nodes. It needs a leader.
func (c *Client) Tasks(ctx context.Context, nodes []string) (map[string]int, error) {
	filters := make(client.Filters).Add("desired-state", "running").Add("node", nodes...)
	list, err := query(ctx, c, "list tasks", c.api.TaskList, client.TaskListOptions{Filters: filters})
	count := map[string]int{}
	for _, t := range list.Items {
		if t.Status.State == swarm.TaskStateRunning {
			count[t.NodeID]++
		}
	}
	return count, err
}
