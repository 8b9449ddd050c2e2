package mounts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A hard mount whose server is off blocks each system call until the server returns, and nothing but SIGKILL interrupts that.
// So work on such a mount runs in a goroutine that the caller can abandon.
//
//   - Slow work is no failure. While it lasts, a probe asks the server once a second.
//     Work is abandoned when a probe has had no answer for too long, or long after its context has ended.
//   - Probes and abandoned work are pending until they return. New work waits for them without a thread of its own, and
//     fails at once if they are overdue. So blocked threads do not pile up, and no late write overtakes a new one.
//   - When they have returned, the mount works again. A mount that takes its place has nothing pending.

// How long a mount may take to answer.
const (
	// GlanceTimeout is for a mount that the caller can do without.
	GlanceTimeout = time.Second
	// Timeout allows a disk to spin up.
	Timeout = 20 * time.Second
	// TransferTimeout applies once data flows, as for a bucket, because a probe may then queue behind the data.
	TransferTimeout = 2 * time.Minute
)

const probeInterval = time.Second

// ErrBlocked is wrapped by the error that names such a mount.
var ErrBlocked = errors.New("does not answer")

func (m Mount) blocked() error { return fmt.Errorf("the mount %s %w", m.Point, ErrBlocked) }

// call is a goroutine that works on a mount.
type call struct {
	subpath string
	began   time.Time
	done    chan struct{}
}

func (m Mount) start(work func()) call {
	c := call{m.subpath, time.Now(), make(chan struct{})}
	go func() {
		defer close(c.done)
		work()
	}()
	return c
}

func (c call) hasReturned() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// pending belongs to the process, like the threads that it limits. Its keys are mount IDs.
var pending = struct {
	sync.Mutex
	calls map[string][]call
}{calls: map[string][]call{}}

// editPending returns the pending calls of the mount after the edit.
func (m Mount) editPending(edit func([]call) []call) []call {
	pending.Lock()
	defer pending.Unlock()
	pending.calls[m.ID] = edit(slices.DeleteFunc(pending.calls[m.ID], call.hasReturned))
	return slices.Clone(pending.calls[m.ID])
}

// probe starts a probe unless a pending call has the same path or is slow, and returns the pending calls.
func (m Mount) probe() []call {
	return m.editPending(func(all []call) []call {
		if slices.ContainsFunc(all, func(c call) bool { return c.subpath == m.subpath || time.Since(c.began) >= probeInterval }) {
			return all
		}
		return append(all, m.start(m.askServer))
	})
}

// isOverdue lets a deadline shorten the timeout, but not below Timeout, because few deadlines allow for a disk that spins up.
func (c call) isOverdue(ctx context.Context, timeout time.Duration) bool {
	if errors.Is(ctx.Err(), context.Canceled) {
		timeout = GlanceTimeout
	} else if ctx.Err() != nil {
		timeout = min(timeout, Timeout)
	}
	return time.Since(c.began) >= timeout && !c.hasReturned()
}

func (m Mount) await(ctx context.Context, timeout time.Duration, all []call) error {
	const interval = 100 * time.Millisecond
	for _, c := range all {
		for !c.hasReturned() {
			if c.isOverdue(ctx, timeout) {
				return m.blocked()
			}
			select {
			case <-c.done:
			case <-time.After(interval):
			}
		}
	}
	return nil
}

// Check probes the mounts concurrently, and returns an ErrBlocked for each one that does not answer in time.
func (all Table) Check(ctx context.Context, timeout time.Duration) (blocked []error) {
	calls := map[string][]call{}
	for i, m := range all {
		if m.MayBlock() && !slices.Contains(all[:i], m) {
			calls[m.ID] = m.probe()
		}
	}
	for _, m := range all {
		if err := m.await(ctx, timeout, calls[m.ID]); err != nil {
			blocked = append(blocked, err)
		}
		delete(calls, m.ID) // one error for all of its paths
	}
	return blocked
}

// Do is Call for work without a result.
func (m Mount) Do(ctx context.Context, timeout time.Duration, work func(context.Context) error) error {
	_, err := Call(ctx, m, timeout, func(ctx context.Context) (struct{}, error) { return struct{}{}, work(ctx) })
	return err
}

// Call returns the result of work, or ErrBlocked. It may be used concurrently. Abandoned work continues when the mount
// returns. So it must not use the caller's variables, and must ask IsAbandoned before it changes anything.
func Call[T any](ctx context.Context, m Mount, timeout time.Duration, work func(context.Context) (T, error)) (none T, _ error) {
	if !m.MayBlock() {
		return work(ctx)
	}
	if err := m.await(ctx, timeout, m.editPending(slices.Clone)); err != nil {
		return none, err
	}
	var result T
	var err error
	isAbandoned := new(atomic.Bool)
	inner, cancel := context.WithCancelCause(context.WithValue(ctx, abandonedKey{}, isAbandoned))
	defer cancel(m.blocked())
	c := m.start(func() { result, err = work(inner) })
	if m.supervise(ctx, timeout, c) {
		return result, err
	}
	isAbandoned.Store(true)
	m.editPending(func(all []call) []call { return append(all, c) })
	return none, m.blocked()
}

// supervise reports whether a call has returned.
func (m Mount) supervise(ctx context.Context, timeout time.Duration, c call) bool {
	lastWanted := time.Now()
	for {
		select {
		case <-c.done:
			return true
		case <-time.After(probeInterval):
		}
		if ctx.Err() == nil {
			lastWanted = time.Now()
		}
		isBlocked := slices.ContainsFunc(m.probe(), func(other call) bool { return other.isOverdue(ctx, timeout) })
		if isBlocked || time.Since(lastWanted) > Timeout { // a server with a failed disk may still answer probes
			return false
		}
	}
}

type abandonedKey struct{}

// IsAbandoned takes the context that Call has passed to its work.
func IsAbandoned(ctx context.Context) bool {
	flag, _ := ctx.Value(abandonedKey{}).(*atomic.Bool)
	return flag != nil && flag.Load()
}
