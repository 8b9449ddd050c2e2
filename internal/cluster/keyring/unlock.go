package keyring

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Results of unlocking a manager.
const (
	Unlocked     = "unlocked"
	WasNotLocked = "was not locked"
	WrongKey     = "wrong key"
	TimedOut     = "timed out"
	Failed       = "failed"
)

// ErrNoAnswer is the error of an outcome if dockerd did not even return its state in time. Without a
// leader that takes 20 s.
var ErrNoAnswer = errors.New("no answer from dockerd: it may be waiting for a leader")

// Engine is the API of one manager.
type Engine interface {
	Status(ctx context.Context) (engine.Status, error)
	Unlock(ctx context.Context, key string) error
}

// Target is a manager to unlock. If Name is empty, dockerd's host name is used.
type Target struct {
	Name, Host string
	Engine     Engine
}

// Outcome is the result for a target. Err is nil if the target is unlocked now.
type Outcome struct {
	Name, Host, State string
	Err               error
}

// UnlockAll sends the key to all locked targets at the same time, because the first managers wait for
// the others until there is a quorum. It returns when each target is unlocked or has failed, or after
// timeout. The outcomes are in the order of the targets.
//
// The errors of the outcomes are engine.ErrUnlockRefused for a wrong key, engine.ErrUnlockHangs if
// there was no quorum in time, ErrNoAnswer, and the errors of Engine.
func UnlockAll(ctx context.Context, targets []Target, key unlock.Key, timeout time.Duration) []Outcome {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	outcomes := make([]Outcome, len(targets))
	var wg sync.WaitGroup
	for i, t := range targets {
		wg.Go(func() { outcomes[i] = t.unlock(ctx, key) })
	}
	wg.Wait()
	return outcomes
}

func (t Target) unlock(ctx context.Context, key unlock.Key) Outcome {
	o := Outcome{Name: t.Name, Host: t.Host}
	asked, waits := false, false
	for {
		st, err := t.Engine.Status(ctx)
		if err == nil && o.Name == "" {
			o.Name = st.Hostname
		}
		switch {
		case ctx.Err() != nil:
			return o.timedOut(ctx.Err(), asked || waits, err)
		case err != nil:
			return o.with(Failed, err)
		case st.State == engine.StateActive && asked:
			return o.with(Unlocked, nil)
		case st.State == engine.StateActive:
			return o.with(WasNotLocked, nil)
		case st.State == engine.StateInactive:
			return o.with(Failed, engine.ErrNotManager)
		case st.State == engine.StateError:
			return o.with(Failed, fmt.Errorf("the node is in error: %s", st.Error))
		case st.State == engine.StatePending:
			waits = true // for a leader, after an earlier unlock
		case st.State == engine.StateLocked && !asked:
			asked = true
			if done, out := o.sendKey(ctx, t.Engine, key); done {
				return out
			}
		}
		_ = await.Sleep(ctx, pollInterval)
	}
}

// sendKey sends the key. A dockerd that does not answer may still start.
func (o Outcome) sendKey(ctx context.Context, e Engine, key unlock.Key) (done bool, out Outcome) {
	err := e.Unlock(ctx, key.Reveal())
	switch {
	case err == nil, errors.Is(err, engine.ErrUnlockHangs):
		return false, o
	case errors.Is(err, engine.ErrUnlockRefused):
		return true, o.with(WrongKey, err)
	case ctx.Err() != nil:
		return true, o.timedOut(ctx.Err(), true, nil)
	}
	return true, o.with(Failed, err)
}

// timedOut distinguishes an interrupt, a dockerd that has its key and waits for a leader, and a
// dockerd that does not answer.
func (o Outcome) timedOut(cause error, waits bool, unanswered error) Outcome {
	switch {
	case !errors.Is(cause, context.DeadlineExceeded):
	case waits:
		cause = engine.ErrUnlockHangs
	case unanswered != nil:
		cause = ErrNoAnswer
	}
	return o.with(TimedOut, cause)
}

func (o Outcome) with(state string, err error) Outcome {
	o.State = state
	o.Err = err
	return o
}
