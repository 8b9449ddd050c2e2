package notify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// maxWaiting limits a queue.
	maxWaiting = 64
	// The pauses between attempts double from minBackoff to maxBackoff. After
	// retryTimeout a message is dropped.
	minBackoff   = 5 * time.Second
	maxBackoff   = 10 * time.Minute
	retryTimeout = 24 * time.Hour
	// A message older than lateAfter is marked as delayed. After failingAfter, its recipient is
	// reported as failing.
	lateAfter    = time.Minute
	failingAfter = 15 * time.Minute
)

// undelivered is the key prefix of a message about a failing recipient. The recipient's name follows.
const undelivered = "undelivered "

// Waiting is a message that one recipient has not accepted yet.
type Waiting struct {
	Key string `json:"key"`
	Message
	Queued time.Time `json:"queued"`

	due     time.Time // zero before the first attempt
	backoff time.Duration
}

// queue holds the messages for one recipient, at most one for each key. It sends one at a
// time, so that no message overtakes a later one with its key. The Notifier's mutex guards it.
type queue struct {
	target  Target
	name    string // unique
	waiting []*Waiting
	wake    chan struct{} // capacity 1; signals a new message
}

// add replaces a waiting message about the same thing, which would mislead if it came later.
// If the queue is full, it drops the oldest message that is not about a lost quorum.
func (q *queue) add(key string, m Message) (dropped *Waiting) {
	q.drop(key)
	if len(q.waiting) >= maxWaiting {
		dropped = q.waiting[slices.IndexFunc(q.waiting, func(w *Waiting) bool { return w.Key != lostQuorum })]
		q.drop(dropped.Key)
	}
	q.waiting = append(q.waiting, &Waiting{Key: key, Message: m, Queued: time.Now()})
	select {
	case q.wake <- struct{}{}:
	default:
	}
	return dropped
}

func (q *queue) drop(key string) {
	q.waiting = slices.DeleteFunc(q.waiting, func(w *Waiting) bool { return w.Key == key })
}

// next returns the message that is due first, or nil. New messages come before all retries.
func (q *queue) next() *Waiting {
	if len(q.waiting) == 0 {
		return nil
	}
	return slices.MinFunc(q.waiting, func(a, b *Waiting) int { return a.due.Compare(b.due) })
}

func (w *Waiting) isOverdue() bool { return time.Since(w.Queued) >= failingAfter }

// message marks a late message: another manager may have sent a newer one.
func (w *Waiting) message() Message {
	m := w.Message
	if time.Since(w.Queued) > lateAfter {
		m.Title = "delayed: " + m.Title
		m.Text += "\nThis message was delayed. It describes the state at " + formatTime(w.Queued) + "."
	}
	return m
}

// serve delivers the messages of q until ctx is done.
func (n *Notifier) serve(ctx context.Context, q *queue) {
	for ctx.Err() == nil {
		n.mutex.Lock()
		w := q.next()
		n.mutex.Unlock()
		var due <-chan time.Time
		if w != nil && !w.due.After(time.Now()) {
			if err := n.o.Deliver(ctx, q.target, w.message()); err == nil || ctx.Err() == nil {
				n.attempted(q, w, err)
			}
			continue
		} else if w != nil {
			due = time.After(time.Until(w.due))
		}
		select {
		case <-ctx.Done():
		case <-q.wake:
		case <-due:
		}
	}
}

// attempted records the result of one attempt. A newer message may have replaced w meanwhile.
func (n *Notifier) attempted(q *queue, w *Waiting, err error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	defer n.save()
	final := err == nil || errors.Is(err, ErrRefused) || time.Since(w.Queued) >= retryTimeout
	if final && slices.Contains(q.waiting, w) {
		q.drop(w.Key)
		n.state.changed = true
		if err == nil {
			n.state.delivered(w.Key)
		}
	}
	switch {
	case err == nil && !slices.ContainsFunc(q.waiting, (*Waiting).isOverdue):
		n.works(q.name)
	case err == nil:
	case final:
		n.o.Log.Error("notification abandoned", "title", w.Title, "err", err)
		n.fails(q.name, q.target.String(), err)
	default:
		n.o.Log.Warn("notification will be retried", "err", err)
		w.backoff = min(max(2*w.backoff, minBackoff), maxBackoff)
		w.due = time.Now().Add(w.backoff)
		if w.isOverdue() {
			n.fails(q.name, q.target.String(), err)
		}
	}
}

// fails records that deliveries to a recipient or heartbeat fail, and notifies the other recipients
// once. err begins with prefix. The mutex must be held.
func (n *Notifier) fails(name, prefix string, err error) {
	_, known := n.failing[name]
	n.failing[name] = name + strings.TrimPrefix(err.Error(), prefix)
	if known {
		return
	}
	text := "notifications cannot be delivered to " + name
	m := compose("swarmdr "+n.hostname+": "+text, []string{
		n.failing[name], fmt.Sprintf("Correct the cause and run `swarmdr notify test` on %s.", n.hostname), "Runbook: agent-down",
	})
	for _, q := range n.queues {
		if _, failing := n.failing[q.name]; !failing {
			n.enqueue(q, undelivered+name, m)
		}
	}
}

// works clears a failure that fails has recorded. The mutex must be held.
func (n *Notifier) works(name string) {
	delete(n.failing, name)
	for _, q := range n.queues {
		q.drop(undelivered + name)
	}
}

func (n *Notifier) enqueue(q *queue, key string, m Message) {
	if dropped := q.add(key, m); dropped != nil {
		n.o.Log.Error("notification dropped: the queue is full", "target", q.name, "title", dropped.Title)
	}
	n.state.changed = true
}
