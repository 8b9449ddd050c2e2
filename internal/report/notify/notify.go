// Package notify reports problems and their resolution by mail, chat or webhook. Each target is a URL
// of the shoutrrr library. The package also pings dead-man switches after successful runs.
//
// [New] returns a [Notifier]. Its Run delivers the messages; Update takes each new report and never
// blocks. There is one message when a problem begins or gets another cause, one when it is resolved, and a daily
// reminder in between. condition.go defines the problems, and rules.go decides what is sent, and by whom.
//
// The agents share what they have sent. The agent that sent an alarm also reports its resolution, once no
// manager has the problem. In a recipient's queue, a new message precedes all retries, and replaces a waiting message
// about the same problem (queue.go).
//
// URLs are secrets: errors, logs and messages contain only the scheme, the name of the server if there
// is one, and the addresses of mail recipients.
package notify

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
)

// Kind is a kind of message, for Options.On.
type Kind string

// The kinds of messages.
const (
	Failure  Kind = "failure"  // a schedule or the backup of a service fails
	Missed   Kind = "missed"   // a slot of a schedule passed without a run, or data is not backed up
	Quorum   Kind = "quorum"   // a lost quorum or another critical problem of the swarm, and its resolution
	Warning  Kind = "warning"  // any other warning that lasts
	Recovery Kind = "recovery" // one of the above is resolved
)

// Message is short and contains no secrets.
type Message struct {
	Title string `json:"title"`
	Text  string `json:"text"`
	// Critical raises the priority at the services that have one.
	Critical bool `json:"critical,omitempty"`
}

// Options configure a Notifier.
type Options struct {
	Targets []Target
	// Deliver sends a message to a target, usually Child.
	Deliver Deliver
	// Pings are dead-man switches.
	Pings []Ping
	// On lists the kinds to report; empty means all.
	On []Kind
	// State is what an earlier Notifier saved. Save stores the new state; it is
	// called by one goroutine at a time. Without them, existing problems are
	// reported again after a restart.
	State State
	Save  func(State) error
	Log   *slog.Logger
}

// Notifier may be used by one goroutine that calls Update, one that calls Run,
// and any that call Failing or Alerts.
type Notifier struct {
	o      Options
	queues []*queue
	pings  []*pinger

	mutex    sync.Mutex // guards the fields below
	state    State
	hostname string
	failing  map[string]string // the reason, by the name of the recipient or heartbeat
}

// New returns a notifier. It delivers nothing before Run.
func New(o Options) *Notifier {
	if o.Log == nil {
		o.Log = slog.Default()
	}
	n := &Notifier{o: o, state: o.State.clone(), failing: map[string]string{}}
	names := map[string]int{}
	for _, t := range o.Targets {
		q := &queue{target: t, name: t.String(), wake: make(chan struct{}, 1)}
		names[t.String()]++
		if names[t.String()] > 1 {
			q.name = fmt.Sprintf("%s (%d)", t, names[t.String()])
		}
		q.waiting = o.State.resume(q.name)
		n.queues = append(n.queues, q)
	}
	for _, p := range o.Pings {
		n.pings = append(n.pings, newPinger(p, o.Log))
	}
	return n
}

// Update takes the newest report. It never waits for a target.
func (n *Notifier) Update(r *health.Report) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.hostname = r.Local.Hostname
	n.state.isMute = n.isMute()
	for _, e := range n.state.change(r, n.o.wants) {
		ofQuorum := e.kind == Recovery && isOfSwarm(e.key) && n.o.wants(Quorum)
		if !n.o.wants(e.kind) && !ofQuorum {
			n.state.delivered(e.key)
			continue
		}
		for _, q := range n.queues {
			n.enqueue(q, e.key, e.Message)
		}
	}
	for _, p := range n.pings {
		p.update(r, n.state.Pinged)
	}
	n.save()
}

func (o Options) wants(k Kind) bool { return len(o.On) == 0 || slices.Contains(o.On, k) }

// Run delivers messages until ctx is done, and returns when no delivery is in progress.
func (n *Notifier) Run(ctx context.Context) {
	var all sync.WaitGroup
	for _, q := range n.queues {
		all.Go(func() { n.serve(ctx, q) })
	}
	for _, p := range n.pings {
		all.Go(func() { p.run(ctx, n.pinged) })
	}
	all.Wait()
}

// Alerts returns the problems that this agent reports, by key. An agent without targets leaves the messages to the others.
func (n *Notifier) Alerts() map[string]health.Alert {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if len(n.queues) == 0 {
		return nil
	}
	all := maps.Clone(n.state.alerts)
	for key, alert := range all {
		if !n.state.Conditions[key].Delivered {
			alert.IsQueued = alert.Sent
			alert.Sent = false
			alert.Told = nil
		}
		alert.IsHindered = alert.IsHindered || n.isMute()
		all[key] = alert
	}
	return all
}

// isMute reports whether the last attempts for all recipients have failed. The mutex must be held.
func (n *Notifier) isMute() bool {
	return !slices.ContainsFunc(n.queues, func(q *queue) bool {
		_, fails := n.failing[q.name]
		return !fails && !slices.ContainsFunc(q.waiting, func(w *Waiting) bool { return w.backoff > 0 })
	})
}

// Failing lists the recipients and heartbeats whose deliveries fail, with the reasons. An entry lasts
// until a delivery succeeds.
func (n *Notifier) Failing() []string {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return slices.Sorted(maps.Values(n.failing))
}

func (n *Notifier) pinged(p Ping, success time.Time, err error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if err != nil {
		n.fails(p.String(), p.String(), err)
	} else {
		n.works(p.String())
		n.state.Pinged[p.schedule], n.state.changed = success, true
	}
	n.save()
}

// save must be called with the mutex held.
func (n *Notifier) save() {
	if n.o.Save == nil || !n.state.changed {
		return
	}
	n.state.changed = false
	state := n.state.clone()
	state.Waiting = map[string][]Waiting{}
	for _, q := range n.queues {
		for _, w := range q.waiting {
			state.Waiting[q.name] = append(state.Waiting[q.name], Waiting{Key: w.Key, Message: w.Message, Queued: w.Queued})
		}
	}
	if err := n.o.Save(state); err != nil {
		n.o.Log.Error("save the record of sent notifications", "err", err)
	}
}
