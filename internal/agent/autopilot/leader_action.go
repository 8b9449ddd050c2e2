package autopilot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

const (
	stepTimeout = 5 * time.Minute
	// voteChangeTimeout is how long a step waits for the swarm to add or remove a vote.
	voteChangeTimeout = 20 * time.Second
)

// action is one step, with the view from which it was decided.
type action struct {
	*Pilot
	held   *lease.Lease
	view   membership.View
	policy membership.Policy
	step   membership.Step
	// updated says that the step has changed its node.
	updated bool
}

func (a *action) run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	members := recovery.Membership{Manager: leasedManager{a.o.Manager, a}, Wait: voteChangeTimeout}
	switch id := a.step.NodeID; a.step.Kind {
	case membership.Restart:
		return a.restart(ctx)
	case membership.Demote:
		return members.DemoteLost(ctx, id)
	case membership.Promote:
		err := members.Promote(ctx, id)
		if a.updated && errors.Is(err, recovery.ErrTimeout) {
			return nil // the next decisions confirm or evict it
		}
		return err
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
		return nil // the journal does it
	}
	return fmt.Errorf("unknown step %q", a.step.Kind)
}

// updateNode proves that this agent still has the lease, and changes the node. The label
// goes into the same write, so the log shows who made it.
func (a *action) updateNode(ctx context.Context, id string, change func(*swarm.NodeSpec)) error {
	if err := a.held.Renew(ctx); err != nil {
		return err
	}
	err := a.o.Engine.UpdateNode(ctx, id, func(spec *swarm.NodeSpec) {
		if spec.Labels == nil {
			spec.Labels = map[string]string{}
		}
		change(spec)
		spec.Labels[membership.Label] = string(a.step.Kind) + " " + time.Now().UTC().Format(time.RFC3339)
	})
	a.updated = a.updated || err == nil
	return err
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

// restart returns when the spare is ready again. Before that, the next decision would
// choose another one.
func (a *action) restart(ctx context.Context) error {
	spare, _ := a.view.Node(a.step.NodeID)
	if err := a.labelNode(ctx, spare.ID); err != nil {
		return err
	}
	if _, err := a.send(ctx, spare.Host, spare.ID, membership.Request{Order: membership.OrderRestart}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, time.Minute, errors.New("it is not ready after its restart"))
	defer cancel()
	return await.Done(ctx, func() (bool, error) {
		nodes, err := a.o.Engine.Nodes(ctx)
		for _, n := range nodes {
			if n.NodeID == spare.ID && n.State == string(swarm.NodeStateReady) {
				return true, nil
			}
		}
		return false, err
	})
}

// invite hands the join token for workers to the agent of a replaced host.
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
	_, err = a.send(ctx, old.Host, invitation.NodeID, membership.Request{Order: membership.OrderRejoin, Invitation: invitation})
	return err
}

// leasedManager makes the writes of a recovery's steps through action.updateNode.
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
