package notify

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const (
	// maxWaiting limits a queue. The oldest message is dropped first.
	maxWaiting = 64
	// The pauses between attempts double from minBackoff to maxBackoff. After
	// retryTimeout a message is dropped.
	minBackoff   = 5 * time.Second
	maxBackoff   = 10 * time.Minute
	retryTimeout = 24 * time.Hour
)

// queue holds the messages for one target and delivers them one after another.
type queue struct {
	target  Target
	deliver Deliver
	log     *slog.Logger

	mutex   sync.Mutex
	waiting []waiting
	wake    chan struct{} // holds one; signals a new message
}

type waiting struct {
	event
	since time.Time
}

func newQueue(t Target, deliver Deliver, log *slog.Logger) *queue {
	return &queue{target: t, deliver: deliver, log: log, wake: make(chan struct{}, 1)}
}

// add never waits.
func (q *queue) add(e event) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if len(q.waiting) == maxWaiting {
		q.log.Error("notification dropped: the queue is full", "target", q.target.String(), "title", q.waiting[0].Title)
		q.waiting = q.waiting[1:]
	}
	q.waiting = append(q.waiting, waiting{e, time.Now()})
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

func (q *queue) next() (waiting, bool) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if len(q.waiting) == 0 {
		return waiting{}, false
	}
	w := q.waiting[0]
	q.waiting = q.waiting[1:]
	return w, true
}

// run delivers until ctx ends. It calls accepted for each delivered message.
func (q *queue) run(ctx context.Context, accepted func(event)) {
	for ctx.Err() == nil {
		w, found := q.next()
		if found {
			q.send(ctx, w, accepted)
			continue
		}
		select {
		case <-ctx.Done():
		case <-q.wake:
		}
	}
}

// send retries until the target has the message or it is too old.
func (q *queue) send(ctx context.Context, w waiting, accepted func(event)) {
	err := retry(ctx, w.since, func() error { return q.deliver(ctx, q.target, w.Message) }, func(err error) {
		q.log.Warn("notification will be tried again", "err", err)
	})
	if err == nil {
		accepted(w.event)
		return
	}
	if ctx.Err() == nil {
		q.log.Error("notification given up", "title", w.Title, "err", err)
	}
}

// retry repeats try until it succeeds, ctx ends or retryTimeout has passed since
// begin.
func retry(ctx context.Context, begin time.Time, try func() error, again func(error)) error {
	for backoff := minBackoff; ; backoff = min(2*backoff, maxBackoff) {
		err := try()
		if err == nil || ctx.Err() != nil || time.Since(begin) >= retryTimeout {
			return err
		}
		again(err)
		if await.Sleep(ctx, backoff) != nil {
			return err
		}
	}
}
