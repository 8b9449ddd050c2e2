package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/find"
)

var errNoAgents = errors.New("no agents are reachable from this host")

// hold asks a manager's agent to stop its dockerd. The agent's report that dockerd has exited confirms
// it. hold also checks that the log has not grown meanwhile.
func (j *joiner) hold(ctx context.Context, nodeID string) error {
	if err := j.noteContainers(ctx, nodeID); err != nil {
		return err
	}
	p, err := j.peer(nodeID)
	if err != nil {
		return err
	}
	if j.o.Gather.Agents == nil {
		return fmt.Errorf("%w: %s: %w", ErrNotFenced, p.Hostname, errNoAgents)
	}
	report, err := j.o.Gather.Agents.Hold(ctx, p, j.plan().Token)
	if err != nil {
		return fmt.Errorf("%s: %w", p.Hostname, err)
	}
	if !report.Stopped || report.NodeID != nodeID {
		return fmt.Errorf("%w: the agent on %s has not confirmed that dockerd is stopped", ErrNotFenced, p.Hostname)
	}
	newer, err := j.plan().Evidence.ahead([]Position{report}, j.o.Plan.Behind)
	if err == nil && len(newer) > 0 && !newer[0].Given {
		err = fmt.Errorf("%w: %s", ErrBehind, newer[0])
	}
	return err
}

func (j *joiner) peer(nodeID string) (Peer, error) {
	for _, p := range j.plan().Evidence.Elsewhere() {
		if p.NodeID == nodeID {
			return *p, nil
		}
	}
	return Peer{}, fmt.Errorf("manager %s is not in the plan", nodeID)
}

// releaseInterval is the pause before an agent is asked again to release a dockerd.
const releaseInterval = 5 * time.Second

// releaseHeld asks the agent to start a dockerd that this recovery keeps stopped, and reports whether
// it did. If the agent does not answer, the operator has to start dockerd.
func (j *joiner) releaseHeld(ctx context.Context, m Manager) bool {
	if !j.journal.Plan.holds(m.NodeID) || slices.Contains(j.released, m.NodeID) {
		return false
	}
	j.o.Progress(fmt.Sprintf("asking the agent on %s to start dockerd", m.Name))
	if err := j.journal.release(ctx, j.o.Gather.Agents, m.NodeID); err != nil {
		j.o.Progress(fmt.Sprintf("the agent on %s could not start dockerd (%v). Run `swarmdr recover unfence` on %[1]s", m.Name, err))
		return false
	}
	j.released = append(j.released, m.NodeID)
	return true
}

// releaseForgotten starts a dockerd that an interrupted run kept stopped, if its agent was unreachable
// when this plan was made.
func (j *joiner) releaseForgotten(ctx context.Context, m Manager) {
	p, err := j.peer(m.NodeID)
	if err != nil || j.o.Gather.Agents == nil || j.plan().holds(m.NodeID) {
		return
	}
	_ = j.o.Gather.Agents.Release(ctx, p, j.plan().Token) // there may be no agent, or no hold
}

// release starts dockerd on the managers that the recovery keeps stopped: on all, or on the given
// nodes.
func (j *Journal) release(ctx context.Context, agents Agents, nodes ...string) error {
	var errs []error
	for _, p := range j.Plan.Evidence.Elsewhere() {
		isSelected := len(nodes) == 0 || slices.Contains(nodes, p.NodeID)
		if !isSelected || !j.Plan.holds(p.NodeID) {
			continue
		}
		err := errNoAgents
		if agents != nil {
			err = agents.Release(ctx, *p, j.Plan.Token)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%w: start dockerd on %s, which the recovery keeps stopped: %w", ErrLeftDown, p.Hostname, err))
		}
	}
	return errors.Join(errs...)
}

func (j *joiner) noteContainers(ctx context.Context, nodeID string) error {
	starter, ok := j.o.Overlay.(ContainerStarter)
	m, isNamed := find.First(j.plan().Evidence.Managers, func(m Manager) bool { return m.NodeID == nodeID })
	if !ok || !isNamed {
		return nil
	}
	return starter.NoteContainers(ctx, m.Name)
}
