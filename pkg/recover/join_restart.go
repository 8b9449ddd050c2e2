package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/fault"
)

// restartSurvivor starts and unlocks the survivor if its host or dockerd went down after those steps
// were done. Another manager may lead by now.
func (j *joiner) restartSurvivor(ctx context.Context) error {
	if !j.journal.Recovered().IsZero() {
		return nil // the remaining steps do not rebuild managers
	}
	if !j.journal.isDone(StepStart) && !j.servesHere() {
		return nil // until StepStart, the plan may keep dockerd stopped
	}
	if err := startIfDown(ctx, j.o.Gather.Survivor, j.o.Control); err != nil {
		return err
	}
	if !j.journal.isDone(StepRevive) {
		return nil
	}
	if err := durable.Remove(j.newDir()); err != nil { // left by an interrupted dropOtherVoter
		return err
	}
	err := j.view.awaitLeader(ctx, electionTimeout+j.loadTimeout())
	if !errors.Is(err, ErrTimeout) {
		return err
	}
	if err := j.restoreLeader(ctx, err); err != nil {
		return err
	}
	if err := j.view.awaitLeader(ctx, leaderTimeout+j.loadTimeout()); err != nil {
		return fmt.Errorf("%w: %w", ErrStillLeaderless, err)
	}
	return nil
}

func startIfDown(ctx context.Context, s Survivor, c Control) error {
	if _, err := s.Status(ctx); err != nil {
		return fault.LeftDown(c.Start(ctx))
	}
	return nil
}

// isDone reports whether the plan has such a step and it is finished.
func (j *Journal) isDone(kind StepKind) bool {
	i := slices.IndexFunc(j.Plan.Steps, func(s Step) bool { return s.Kind == kind })
	return i >= 0 && j.IsDone(i)
}
