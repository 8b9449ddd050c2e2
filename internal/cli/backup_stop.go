package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	coldPurpose = "a cold backup"
	// releaseLimit bounds the release of the lease. If that fails, the lease expires.
	releaseLimit = 10 * time.Second
	countEvery   = time.Second
)

// leasedEngine is stopped only while the lease of the swarm is held. It implements
// snapshot.Engine.
type leasedEngine struct {
	*dockerd.Outage
	lease *lease.Lease // nil if it is not held
}

// Start releases the lease once the engine is up. If the engine does not start, the
// lease expires.
func (e *leasedEngine) Start(ctx context.Context) error {
	if err := e.Outage.Start(ctx); err != nil {
		e.lease = nil
		return err
	}
	e.releaseLease(ctx)
	return nil
}

func (e *leasedEngine) releaseLease(ctx context.Context) {
	if e.lease == nil {
		return
	}
	releaseLease(ctx, e.lease)
	e.lease = nil
}

// leaseWait waits for the lease. It releases this manager's lock meanwhile: the holder
// of the lease may want to back up this manager.
type leaseWait struct {
	lock  *os.File
	again func(context.Context) (*os.File, error)
	until time.Time
	say   func(string)
	seen  string // file of lease.Options
}

func (w *leaseWait) unlock() { w.lock.Close() }

func (w *leaseWait) sleep(ctx context.Context, d time.Duration) error {
	if err := w.lock.Close(); err != nil {
		return err
	}
	if err := await.Sleep(ctx, d); err != nil {
		return err
	}
	lock, err := w.again(ctx)
	if err == nil {
		w.lock = lock
	}
	return err
}

type lockOptions struct{ wait time.Duration }

func (o *lockOptions) AddFlags(c *cobra.Command) {
	c.Flags().DurationVar(&o.wait, "lock-wait", 0, "how long to wait for another swarmdr that works on this manager or holds the swarm's lease")
}

func (o *lockOptions) Validate() error {
	if o.wait < 0 {
		return usagef("--lock-wait cannot be negative")
	}
	return nil
}

func (o *lockOptions) lockForLease(ctx context.Context, cfg config.Config, say func(string)) (*leaseWait, error) {
	w := &leaseWait{until: time.Now().Add(o.wait), say: say, seen: seenFile(cfg)}
	w.again = func(ctx context.Context) (*os.File, error) { return host.Lock(ctx, cfg, o.wait) }
	var err error
	w.lock, err = w.again(ctx)
	return w, err
}

// hold acquires the lease if one is needed and --lease gives none.
func (o *backupOptions) hold(ctx context.Context, w *leaseWait, outage *dockerd.Outage, st engine.Status) (*leasedEngine, error) {
	if o.mode != string(snapshot.Cold) || o.lease != "" {
		return &leasedEngine{Outage: outage}, nil
	}
	return w.hold(ctx, outage, st)
}

// hold takes the lease for a cold backup of this manager. The only manager of a swarm
// needs none. Without a leader no lease can be taken, and nothing is stopped.
func (w *leaseWait) hold(ctx context.Context, outage *dockerd.Outage, st engine.Status) (*leasedEngine, error) {
	e := &leasedEngine{Outage: outage}
	voters, unknown, err := w.countVoters(ctx, outage.Client)
	if unknown != nil {
		outage.Fence = func(context.Context, string) error {
			return fmt.Errorf("%w: the managers could not be counted: %w", dockerd.ErrUnsafe, unknown)
		}
	}
	if err != nil || voters <= 1 {
		return e, err
	}
	e.lease, err = lease.Acquire(ctx, outage.Client, lease.Options{
		Owner: st.NodeID, Host: st.Hostname, Purpose: coldPurpose, TTL: lease.TTLRaised,
		Wait: time.Until(w.until), Sleep: w.sleep, Seen: w.seen,
		Waiting: func(err error) { w.say("waiting: " + err.Error()) },
		// A backup that still runs would hold this manager's lock.
		Gone: func(h lease.Holder) bool { return h.Owner == st.NodeID && h.Purpose == coldPurpose },
	})
	if err != nil {
		return nil, fmt.Errorf("back up %s: %w: %w", st.Hostname, dockerd.ErrUnsafe, err)
	}
	outage.Fence = func(ctx context.Context, nodeID string) error {
		return e.lease.Raise(ctx, nodeID, lease.TTLRaised)
	}
	return e, nil
}

// countVoters waits for a leader, since the leader may be in its own backup. unknown
// says why the voters could not be counted.
func (w *leaseWait) countVoters(ctx context.Context, c *engine.Client) (voters int, unknown, err error) {
	for said := false; ; said = true {
		view, err := c.Quorum(ctx)
		leaderless := errors.Is(err, engine.ErrNoLeader) || errors.Is(err, context.DeadlineExceeded)
		if !leaderless || !time.Now().Before(w.until) {
			return len(view.Voters), err, nil // none with an error
		}
		if !said {
			w.say("waiting: " + err.Error())
		}
		if err := w.sleep(ctx, countEvery); err != nil {
			return 0, nil, err
		}
	}
}
