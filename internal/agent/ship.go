package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"reflect"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/ship"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var _ rpc.Shipper = (*Agent)(nil)

const (
	// shippingRetryInterval is the delay before a retry if the stores or keys could not be opened.
	shippingRetryInterval = 10 * time.Second
	// rosterTimeout is how long shipping waits for the first check to find the other managers.
	rosterTimeout = 2 * time.Second
)

// shipping runs the shipper of the current configuration. It is part of the agent's process: it
// buffers a few MiB of the log at most.
type shipping struct {
	changed chan struct{}
	status  atomic.Pointer[func() rpc.ShippingStatus] // nil while shipping is off
}

// reload restarts the shipper if one of its settings has changed.
func (s *shipping) reload(before, after *config.Config) {
	used := func(c *config.Config) []any {
		return []any{c.Shipping.Every, c.Stores, c.Spool, c.Recipients, c.TrustedSigners, c.UnlockKeyFile, c.UnlockKeyCommand}
	}
	if reflect.DeepEqual(used(before), used(after)) {
		return
	}
	trySend(s.changed)
}

func (a *Agent) ship(ctx context.Context) error {
	for ctx.Err() == nil {
		current, cancel := context.WithCancel(ctx)
		var running sync.WaitGroup
		if h := a.host(); h.Config.Shipping.Every > 0 && a.sentry.check(ctx) == nil {
			running.Go(func() { a.shipWith(current, h) })
		} else {
			a.shipping.status.Store(nil)
		}
		select {
		case <-ctx.Done():
		case <-a.shipping.changed:
		}
		cancel()
		running.Wait()
	}
	return nil
}

func (a *Agent) shipWith(ctx context.Context, h *host.Host) {
	o, err := ship.HostOptions(h, host.Recipients{})
	if err != nil {
		a.log.Error("the log cannot be shipped", "err", err)
	}
	for begin := time.Now(); err != nil; o, err = ship.HostOptions(h, host.Recipients{}) {
		a.shipping.status.Store(new(failedShipping(&h.Config, err, begin)))
		if await.Sleep(ctx, shippingRetryInterval) != nil {
			return
		}
	}
	o.Dir = a.dir
	o.Log = a.log
	o.Leader = a.leader
	o.Peers = a.shippingPeers
	o.FreeMemory = debug.FreeOSMemory
	o.Snapshot = func(ctx context.Context, barrier bool) (string, []string, error) {
		defer a.afterJob()
		return a.program.hotSnapshot(ctx, barrier)
	}
	o.Touch = a.touch
	o.Key = a.unlockKey
	s := ship.New(o)
	a.shipping.status.Store(new(s.Status))
	soon, cancel := context.WithTimeout(ctx, rosterTimeout)
	defer cancel()
	// After a timeout, two managers ship for a while.
	_ = await.Done(soon, func() (bool, error) { return len(a.roster.Peers()) > 0, nil })
	s.Run(ctx)
}

// failedShipping omits the URLs, because a URL that cannot be opened may contain a password.
func failedShipping(c *config.Config, err error, since time.Time) func() rpc.ShippingStatus {
	return func() rpc.ShippingStatus {
		all := rpc.ShippingStore{URL: "all stores", Unshipped: time.Since(since), Error: err.Error()}
		return rpc.ShippingStatus{Every: time.Duration(c.Shipping.Every), Error: err.Error(), Stores: []rpc.ShippingStore{all}}
	}
}

// Shipping implements rpc.Shipper.
func (a *Agent) Shipping() *rpc.ShippingStatus {
	if status := a.shipping.status.Load(); status != nil {
		return new((*status)())
	}
	return nil
}

// shippingHealth returns nil while shipping is off.
func (a *Agent) shippingHealth() *health.Shipping {
	status := a.Shipping()
	if status == nil {
		return nil
	}
	h := &health.Shipping{Every: status.Every}
	for _, s := range status.Stores {
		store := health.ShippingStore{URL: s.URL, Active: s.Active, Unshipped: s.Unshipped, Error: s.Error, Unverified: s.Unverified}
		if c := s.Conflict; c != nil {
			store.Conflict = &quorum.Conflict{
				Store: s.URL, Timeline: c.Timeline, Hostname: c.Hostname, Until: c.Until, Displaces: c.Displaces,
				Own: c.Own, OwnHostname: c.OwnHostname,
			}
		}
		if s.Position != nil {
			store.Index = s.Position.Last.Index
		}
		h.Stores = append(h.Stores, store)
	}
	return h
}

func (a *Agent) shippingPeers(ctx context.Context) (all []rpc.ShippingStatus) {
	_, port, err := net.SplitHostPort(a.initial.Agent.Listen)
	if err != nil {
		return nil
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	self := a.name()
	for _, p := range a.roster.Peers() {
		host, _, err := net.SplitHostPort(p.Addr)
		if err != nil || p.NodeID == self {
			continue
		}
		p.Addr = net.JoinHostPort(host, port)
		wg.Go(func() {
			if status, err := a.agents.Shipping(ctx, p); err == nil {
				mu.Lock()
				defer mu.Unlock()
				all = append(all, status)
			}
		})
	}
	wg.Wait()
	return all
}

func (a *Agent) leader(ctx context.Context) (nodeID string, err error) {
	managers, err := a.client.Managers(ctx)
	if err != nil {
		return "", err
	}
	for _, m := range managers {
		if m.Leader {
			return m.NodeID, nil
		}
	}
	return "", engine.ErrNoLeader
}

// touch implements ship.Options.Touch.
func (a *Agent) touch(ctx context.Context) error {
	_, _, err := a.client.WriteBarrier(ctx, "swarmdr-mark-timeline")
	return err
}

// hotSnapshot implements ship.Options.Snapshot.
func (p program) hotSnapshot(ctx context.Context, barrier bool, flags ...string) (timeline string, stored []string, err error) {
	args := []string{"backup", "--mode", "hot", "-o", "json", "--lock-wait", lockWait.String()}
	if !barrier {
		args = append(args, "--unmarked")
	}
	child := p.run(ctx, maxAnswer, nil, append(args, flags...)...)
	var result struct {
		Timeline struct{ ID string }
		Stores   []struct{ URL, Error string }
	}
	err = json.Unmarshal(child.stdout, &result)
	if child.exit != 0 {
		err = errors.New(child.err)
	}
	for _, s := range result.Stores {
		if s.Error == "" {
			stored = append(stored, s.URL)
		}
	}
	return cmp.Or(result.Timeline.ID, snapshot.InitialTimeline), stored, err
}

// ShipAlone ships until ctx is done, with no other part of an agent and without peers. It sets Leader
// and Snapshot of the options; `swarmdr backup` gets backupFlags. It returns the error that prevented
// the start, or any failure that persisted at shutdown.
func ShipAlone(ctx context.Context, h *host.Host, o ship.Options, backupFlags []string) error {
	self, err := ownProgram()
	if err != nil {
		return err
	}
	client, err := h.Engine()
	if err != nil {
		return err
	}
	a := &Agent{client: client}
	o.Leader = a.leader
	o.Touch = a.touch
	o.FreeMemory = debug.FreeOSMemory
	o.Snapshot = func(ctx context.Context, barrier bool) (string, []string, error) {
		return self.hotSnapshot(ctx, barrier, backupFlags...)
	}
	s := ship.New(o)
	if err := s.Check(ctx); err != nil {
		return err
	}
	shrinkHeap()
	s.Run(ctx)
	for _, store := range s.Status().Stores {
		if store.Error != "" {
			err = errors.Join(err, fmt.Errorf("%w %s may lack the end of the log: %s", snapshot.ErrStore, store.URL, store.Error))
		}
	}
	return err
}
