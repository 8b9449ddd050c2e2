package autopilot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

const (
	stepTimeout = 5 * time.Minute
	// voteChangeTimeout is how long a step waits for the swarm to add or remove a vote. After
	// an election, a promoted node needs up to 25 s for its certificate.
	voteChangeTimeout = 28 * time.Second
	// rejoinTimeout is how long an invited host may take to leave, restart dockerd and join.
	rejoinTimeout = 2 * time.Minute
)

// action is one step, with the view from which it was decided.
type action struct {
	*Pilot
	held   *lease.Lease
	view   membership.View
	policy membership.Policy
	step   membership.Step
}

func (a *action) run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	members := recovery.Membership{Manager: leasedManager{a.o.Manager, a}, Wait: voteChangeTimeout}
	switch id := a.step.NodeID; a.step.Kind {
	case membership.Restart:
		return a.restart(ctx)
	case membership.Demote:
		if n, _ := a.view.Node(id); n.Displaced { // the leader lists it as reachable
			return members.Demote(ctx, id)
		}
		return members.DemoteLost(ctx, id)
	case membership.Promote:
		return members.Promote(ctx, id) // even after a timeout, later decisions confirm or evict the node
	case membership.Confirm, membership.Adopt:
		return a.updateNode(ctx, id, a.relabel)
	case membership.Remove:
		return members.RemoveLost(ctx, id)
	case membership.Rejoin:
		return a.invite(ctx)
	case membership.Retire:
		return members.Demote(ctx, id)
	case membership.Evict, membership.Separate:
		return members.Evict(ctx, id)
	case membership.Forget:
		return nil // only the journal changes
	}
	return fmt.Errorf("unknown step %q", a.step.Kind)
}

// updateNode verifies that this agent still holds the lease, and changes the node. The label goes into
// the same write, so the log shows who made it.
func (a *action) updateNode(ctx context.Context, id string, change func(*swarm.NodeSpec)) error {
	if err := a.held.Renew(ctx); err != nil {
		return err
	}
	return a.o.Engine.UpdateNode(ctx, id, func(spec *swarm.NodeSpec) {
		if spec.Labels == nil {
			spec.Labels = map[string]string{}
		}
		change(spec)
		spec.Labels[membership.Label] = string(a.step.Kind) + " " + units.Timestamp(time.Now())
	})
}

func (a *action) labelNode(ctx context.Context, id string) error {
	return a.updateNode(ctx, id, func(*swarm.NodeSpec) {})
}

// relabel makes the step's changes to labels and availability.
func (a *action) relabel(spec *swarm.NodeSpec) {
	spec.Labels = a.step.Relabel(spec.Labels)
	if a.step.Drain {
		spec.Availability = swarm.NodeAvailabilityDrain
	}
}

// restart returns when the spare is ready again. Before that, the next decision would choose another
// spare.
func (a *action) restart(ctx context.Context) error {
	spare, _ := a.view.Node(a.step.NodeID)
	if err := a.labelNode(ctx, spare.ID); err != nil {
		return err
	}
	if _, err := a.send(ctx, spare.Host, spare.ID, membership.Request{Order: membership.OrderRestart}); err != nil {
		return err
	}
	defer a.absence.excuse(spare.ID)
	return a.awaitNode(ctx, time.Minute, "the spare is not ready after its restart", func(n membership.Node) bool { return n.ID == spare.ID && n.Ready })
}

// awaitNode waits until the swarm lists a node that matches.
func (a *action) awaitNode(ctx context.Context, timeout time.Duration, failure string, match func(membership.Node) bool) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errors.New(failure))
	defer cancel()
	return await.Done(ctx, func() (bool, error) {
		nodes, err := a.o.Manager.Nodes(ctx)
		if err != nil {
			return false, cmp.Or(context.Cause(ctx), err) // the timeout may have interrupted the request
		}
		return slices.ContainsFunc(nodes, func(n recovery.Node) bool { return match(nodeOf(n)) }), nil
	})
}

// invite hands the join token for workers to the agent of a replaced host, and waits until it has joined.
func (a *action) invite(ctx context.Context) error {
	tokens, err := a.o.Engine.JoinTokens(ctx)
	if err != nil {
		return err
	}
	old, _ := a.view.Journal.FindReplaced(a.step.NodeID)
	invitation := &membership.Invitation{
		NodeID: a.view.Returned[old.ID].Agent.NodeID, Token: tokens.Worker.Reveal(), Availability: old.Availability, Witnesses: old.Witnesses,
	}
	for _, n := range a.view.Voters() {
		if n.Reachable {
			invitation.Managers = append(invitation.Managers, n.Addr)
		}
	}
	if _, err := a.send(ctx, old.Host, invitation.NodeID, membership.Request{Order: membership.OrderRejoin, Invitation: invitation}); err != nil {
		return err
	}
	return a.awaitNode(ctx, rejoinTimeout, "the host has accepted the invitation, but has not joined. See the log of its agent", old.IsBackAs)
}

// leasedManager routes the writes of recovery steps through action.updateNode.
type leasedManager struct {
	recovery.Survivor
	a *action
}

func (d leasedManager) Promote(ctx context.Context, id string) error {
	return d.a.updateNode(ctx, id, func(spec *swarm.NodeSpec) { spec.Role = swarm.NodeRoleManager })
}

func (d leasedManager) Demote(ctx context.Context, id string) error {
	return d.a.updateNode(ctx, id, func(spec *swarm.NodeSpec) {
		spec.Role = swarm.NodeRoleWorker
		d.a.relabel(spec)
	})
}

// DressNode does nothing. The step adopt copies the labels of a removed node to its successor,
// under the lease, and only if no task would start there without its data.
func (leasedManager) DressNode(context.Context, string, map[string]string, string) error { return nil }

func (d leasedManager) RemoveNode(ctx context.Context, id string) error {
	if err := d.a.labelNode(ctx, id); err != nil {
		return err
	}
	return d.Survivor.RemoveNode(ctx, id)
}
