package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/fault"
)

// restartSurvivor starts and unlocks the survivor if its host or dockerd went down after those steps
// were done. Another manager may lead by now.
func (j *joiner) restartSurvivor(ctx context.Context) error {
	if (!j.journal.isDone(StepStart) && !j.servesHere()) || !j.journal.Recovered().IsZero() {
		return nil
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

func (v *swarmView) awaitLeader(ctx context.Context, timeout time.Duration) error {
	return poll(ctx, timeout, v.here()+" has a leader", func() (bool, error) {
		nodes, err := v.nodes(ctx)
		return err == nil && slices.ContainsFunc(nodes, func(n Node) bool { return n.Leader }), nil
	})
}

// nodes returns the nodes that the survivor lists. If there is no leader, dockerd processes may have
// been restarted, so it unlocks those that are locked. For a moment the survivor may follow a manager
// that has just joined and knows no nodes yet (seen on Docker 28.5.2); that is an error too.
func (v *swarmView) nodes(ctx context.Context) ([]Node, error) {
	d := v.o.Gather.Survivor
	nodes, err := d.Nodes(ctx)
	if err == nil && len(nodes) > 0 {
		return nodes, nil
	}
	if err == nil {
		err = errors.New("the survivor lists no nodes")
	}
	if st, statusErr := d.Status(ctx); statusErr == nil && st.State == StateLocked {
		return nil, errors.Join(err, d.Unlock(ctx, v.o.Gather.Key))
	}
	v.unlockJoined(ctx)
	return nil, err
}

// unlockInterval is longer than most elections. A dockerd without a leader takes seconds to report its
// state.
const unlockInterval = 10 * time.Second

// unlockJoined unlocks managers that have joined and were restarted since. It does so
// only in a step that waits for some time.
func (v *swarmView) unlockJoined(ctx context.Context) {
	if time.Since(v.asked) < unlockInterval {
		return
	}
	v.asked = time.Now()
	for _, m := range v.o.Gather.Managers {
		if !v.hasRejoined(m.Name) {
			continue
		}
		if st, err := m.Daemon.Status(ctx); err != nil || st.State != StateLocked {
			continue
		}
		v.o.Progress(m.Name + " has restarted and is unlocked")
		if err := m.Daemon.Unlock(ctx, v.o.Gather.Key); err != nil {
			v.o.Progress(fmt.Sprintf("unlock %s: %v", m.Name, err))
		}
	}
}

// isDone reports whether the plan has such a step and it is finished.
func (j *Journal) isDone(kind StepKind) bool {
	i := slices.IndexFunc(j.Plan.Steps, func(s Step) bool { return s.Kind == kind })
	return i >= 0 && j.IsDone(i)
}
