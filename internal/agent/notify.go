package agent

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/report/notify"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

const targetsRetryInterval = time.Minute

// notifier keeps a notify.Notifier for the current configuration. Only the watcher calls
// update.
type notifier struct {
	a       *Agent
	changed chan struct{}

	mu      sync.Mutex
	current *notify.Notifier
	state   notify.State
	unread  error             // why some URLs could not be read
	loaded  [sha256.Size]byte // the notify.Fingerprint of what was read last
}

func newNotifier(a *Agent) *notifier {
	state, err := readNotifyState(a.path("notify.json"))
	if err != nil {
		a.log.Warn("the record of notifications is lost: open alerts will be sent again", "err", err)
	}
	return &notifier{a: a, changed: make(chan struct{}, 1), state: *cmp.Or(state, &notify.State{})}
}

// readNotifyState returns nil if there is none.
func readNotifyState(path string) (*notify.State, error) {
	stored, err := durable.ReadJSON[json.RawMessage](path, "state")
	if stored == nil {
		return nil, err
	}
	data, _ := sanitize.CutCommandOutput(*stored)
	state := &notify.State{}
	if err := json.Unmarshal(data, state); err != nil {
		return nil, fmt.Errorf("read state %s: %w", path, err)
	}
	return state, nil
}

func (t *notifier) reload() { trySend(t.changed) }

func (t *notifier) update(r *health.Report) {
	t.mu.Lock()
	n := t.current
	t.mu.Unlock()
	if n != nil {
		n.Update(r)
	}
}

func (t *notifier) alerts() map[string]health.Alert {
	t.mu.Lock()
	n := t.current
	t.mu.Unlock()
	if n == nil {
		return nil
	}
	return n.Alerts()
}

// failing lists the destinations that notifications do not reach, with the reasons.
func (t *notifier) failing() []string {
	t.mu.Lock()
	n := t.current
	unread := t.unread
	t.mu.Unlock()
	reason := strings.ReplaceAll(errlist.Text(unread), "\n", "; ")
	switch {
	case n == nil && unread == nil:
		return nil
	case n == nil:
		return []string{"notifications cannot be sent: " + reason}
	case unread == nil:
		return n.Failing()
	}
	return append(n.Failing(), "a recipient gets nothing: "+reason)
}

// run runs one notify.Notifier at a time and passes the state on to the next.
func (t *notifier) run(ctx context.Context) error {
	for ctx.Err() == nil {
		n, err := t.open(ctx)
		if n == nil {
			t.a.log.Error("notifications cannot be sent", "err", err)
			t.waitForRetry(ctx)
			continue
		}
		if err != nil {
			t.a.log.Error("a recipient of notifications is unusable, and the others continue", "err", err)
		}
		t.serve(ctx, n, err != nil)
	}
	return nil
}

// waitForRetry reports whether the configuration is still the same.
func (t *notifier) waitForRetry(ctx context.Context) bool {
	timer := time.NewTimer(targetsRetryInterval)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
		return true
	case <-t.changed:
	}
	return false
}

// awaitChange returns after a reload. If rereads is set, it also returns when other URLs are usable than before.
func (t *notifier) awaitChange(ctx context.Context, rereads bool) {
	for t.waitForRetry(ctx) {
		if rereads && t.hasOtherTargets(ctx) {
			return
		}
	}
}

func (t *notifier) hasOtherTargets(ctx context.Context) bool {
	c := t.a.config()
	targets, pings, err := notify.ReadTargets(ctx, c.Notify)
	t.mu.Lock()
	defer t.mu.Unlock()
	return err == nil || t.loaded != notify.Fingerprint(targets, pings, kinds(c))
}

// open returns a notifier for the usable recipients, even with an error. It returns nil if an error leaves none.
func (t *notifier) open(ctx context.Context) (*notify.Notifier, error) {
	c := t.a.config()
	targets, pings, err := notify.ReadTargets(ctx, c.Notify)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unread = err
	if err != nil && len(targets)+len(pings) == 0 {
		return nil, err
	}
	t.loaded = notify.Fingerprint(targets, pings, kinds(c))
	return notify.New(notify.Options{
		Targets: targets, Pings: pings, On: kinds(c), Deliver: t.a.program.deliver(),
		State: t.state, Save: t.save, Log: t.a.log,
	}), err
}

func (p program) deliver() notify.Deliver { return notify.Child(p.path, "notify", "deliver") }

// uses reports whether alarms go to the targets with this notify.Fingerprint.
func (t *notifier) uses(fingerprint [sha256.Size]byte) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.unread == nil && t.loaded == fingerprint
}

// serve delivers until the configuration changes.
func (t *notifier) serve(ctx context.Context, n *notify.Notifier, isIncomplete bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	t.set(n)
	var delivering sync.WaitGroup
	delivering.Go(func() { n.Run(ctx) })
	t.awaitChange(ctx, isIncomplete)
	t.set(nil)
	cancel()
	delivering.Wait()
}

func (t *notifier) set(n *notify.Notifier) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current = n
}

// save is called by one notifier, from one goroutine.
func (t *notifier) save(s notify.State) error {
	t.mu.Lock()
	t.state = s
	t.mu.Unlock()
	return durable.WriteJSON(t.a.path("notify.json"), s)
}

func kinds(c *config.Config) []notify.Kind {
	var all []notify.Kind
	for _, on := range c.Notify.Events() {
		all = append(all, notify.Kind(on))
	}
	return all
}
