package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// Only one pause runs at a time in the swarm, so that a clustered database keeps its majority. The run whose turn it is
// names itself in workload.Runs.Pause, and changes that value at each turnRenewal. Another run takes over a value that it
// has seen unchanged for turnTimeout, so no clocks are compared.
const (
	turnRenewal  = 10 * time.Second
	turnTimeout  = 30 * time.Second
	turnInterval = 250 * time.Millisecond
	// maxRest limits the time in which a resumed member can catch up before the next one is paused.
	maxRest = time.Second
)

// callInTurns is call for a backup that may pause.
func (r *backupRun) callInTurns(ctx context.Context, n workload.Node, request node.Request, onStep func(string)) (node.Result, error) {
	var granting sync.WaitGroup
	defer granting.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	request.Turn = rand.Text()
	endTurn := func() {}
	return r.Call(ctx, n, request, func(text string) {
		switch text {
		case node.StepAwaitsTurn:
			turn, end := context.WithCancel(ctx)
			endTurn = end
			granting.Go(func() {
				defer end()
				if err := r.grant(turn, n, request.Turn); err != nil && turn.Err() == nil {
					cancel(fmt.Errorf("permit the pause: %w", err))
				}
			})
		case node.StepTurnEnded:
			endTurn()
		default:
			onStep(text)
		}
	})
}

// grant lets a node pause, and keeps the turn until ctx is done.
func (r *backupRun) grant(ctx context.Context, n workload.Node, name string) error {
	r.turnMutex.Lock()
	defer r.turnMutex.Unlock()
	t := turn{manager: r.Manager, name: name, holder: pauseHolder}
	err := t.take(ctx)
	defer t.release(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	isCoordinated := err == nil
	if !isCoordinated { // a damaged policy must end no backup
		r.Progress(fmt.Sprintf("warning: the pause on %s is not coordinated with other runs of `volume backup`: %v", n.Name(), err))
	}
	begin := time.Now()
	// The end of the turn must not interrupt this request, which may still be returning.
	granting, cancel := context.WithTimeout(context.WithoutCancel(ctx), turnTimeout)
	defer cancel()
	if _, err := r.Call(granting, n, node.Request{Op: node.Grant, Turn: name}, func(string) {}); err != nil {
		return err
	}
	if !isCoordinated {
		<-ctx.Done()
	} else if err := t.keep(ctx, begin); err != nil {
		return err
	}
	time.Sleep(min(time.Since(begin), maxRest))
	return nil
}

// turn is one holder's view of a field of workload.Runs.
type turn struct {
	holder   func(*workload.Runs) *string
	manager  volume.Manager
	name     string
	renewals int
}

func pauseHolder(r *workload.Runs) *string { return &r.Pause }

var errOthersTurn = errors.New("another run is pausing a task")

// replace writes a new value if the swarm has none, one of this holder, or an abandoned one. It returns the value that it has found.
func (t *turn) replace(ctx context.Context, abandoned string) (found string, err error) {
	t.renewals++
	next := fmt.Sprint(t.name, " ", t.renewals)
	_, err = t.manager.EditPolicy(ctx, func(p *workload.Policy) error {
		if found = *t.holder(&p.Runs); found != "" && found != abandoned && !t.isOwn(found) {
			return errOthersTurn
		}
		*t.holder(&p.Runs) = next
		return nil
	})
	return found, err
}

func (t *turn) isOwn(value string) bool { return strings.HasPrefix(value, t.name+" ") }

func (t *turn) take(ctx context.Context) error {
	seen := ""
	since := time.Now()
	return await.Until(ctx, turnInterval, func() (bool, error) {
		abandoned := ""
		if time.Since(since) > turnTimeout {
			abandoned = seen
		}
		found, err := t.replace(ctx, abandoned)
		if found != seen {
			seen = found
			since = time.Now()
		}
		if errors.Is(err, errOthersTurn) {
			return false, nil
		}
		return true, err
	})
}

// keep renews a turn until ctx is done. It fails early enough for the pause to end before another run takes over.
func (t *turn) keep(ctx context.Context, renewed time.Time) error {
	const timeToResume = 5 * time.Second
	for await.Sleep(ctx, turnRenewal) == nil {
		var failure error
		limited, cancel := context.WithDeadline(ctx, renewed.Add(turnTimeout-timeToResume))
		_ = await.Until(limited, turnInterval, func() (bool, error) { // failure has the result
			renewed = time.Now()
			_, failure = t.replace(limited, "")
			return failure == nil || errors.Is(failure, errOthersTurn), nil
		})
		cancel()
		if failure != nil && ctx.Err() == nil {
			return fmt.Errorf("renew the turn in the swarm: %w", failure)
		}
	}
	return nil
}

// release gives up the turn. If that fails, the turn times out.
func (t *turn) release(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), turnRenewal)
	defer cancel()
	_, _ = t.manager.EditPolicy(ctx, func(p *workload.Policy) error {
		if t.isOwn(*t.holder(&p.Runs)) {
			*t.holder(&p.Runs) = ""
		}
		return nil
	})
}
