package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// begin lists the managers, and rejects a run early if it would fail partway.
func (r *rollingRun) begin(ctx context.Context) error {
	verdict, err := r.countManagers(ctx)
	if err != nil {
		return err
	}
	for _, id := range verdict.StopOrder() {
		m, err := r.newManager(ctx, verdict.View, id)
		if err != nil {
			return err
		}
		r.result.Managers = append(r.result.Managers, m)
	}
	for _, m := range r.result.Managers {
		if err := r.checkSafe(verdict, &m); err != nil && m.State == StateWaiting {
			return err
		}
	}
	if err := r.checkServices(ctx); err != nil {
		return err
	}
	return r.checkAgents(ctx)
}

// checkServices returns ErrDataMove for each manager that would be refused at its turn.
func (r *rollingRun) checkServices(ctx context.Context) error {
	if r.Mode != snapshot.Cold || r.DataPolicy != (DataPolicy{}) {
		return nil
	}
	s, err := readServices(ctx, r.Swarm)
	if err != nil {
		return err
	}
	var errs []error
	for _, m := range r.result.Managers {
		if m.State == StateWaiting {
			_, err := r.decide(s, m.NodeID, m.Hostname)
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func (r *rollingRun) newManager(ctx context.Context, view quorum.View, id string) (ManagerResult, error) {
	i := slices.IndexFunc(view.Voters, func(v quorum.Voter) bool { return v.ID == id })
	v := view.Voters[i]
	m := ManagerResult{NodeID: v.ID, Hostname: cmp.Or(v.Hostname, v.ID), State: StateWaiting}
	recent, err := r.hasRecentSnapshot(ctx, v.ID)
	switch {
	case err != nil:
		return m, fmt.Errorf("look for snapshots of %s: %w", m.Hostname, err)
	case recent:
		m.State = StateRecent
	case v.Reach != quorum.Reachable:
		m.State, m.Error = StateUnreachable, "the manager is "+v.Reach.String()
	}
	return m, nil
}

func (r *rollingRun) hasRecentSnapshot(ctx context.Context, nodeID string) (bool, error) {
	if r.NewerThan == 0 || r.Newest == nil {
		return false, nil
	}
	at, err := r.Newest(ctx, nodeID)
	return err == nil && !at.IsZero() && time.Since(at) < r.NewerThan, err
}

func (r *rollingRun) checkAgents(ctx context.Context) error {
	errs := make([]error, len(r.result.Managers))
	var wg sync.WaitGroup
	for i, m := range r.result.Managers {
		if m.State != StateWaiting {
			continue
		}
		wg.Go(func() {
			if _, err := r.Agent.Local(ctx, m.NodeID); err != nil {
				errs[i] = fmt.Errorf("%s: %w: %w", m.Hostname, ErrNoAgent, err)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}
