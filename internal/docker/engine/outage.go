package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var (
	// ErrUnsafe is returned by Outage.Stop when the swarm would lose its quorum.
	ErrUnsafe = errors.New("not safe to stop")
	// ErrOtherHost is returned by Outage.Stop if the API belongs to another manager.
	ErrOtherHost = errors.New("the docker host is another manager")
	// ErrBusy is returned by Recall while the process that stopped the engine still runs.
	ErrBusy = errors.New("another swarmdr holds the engine down")
)

// upLimit bounds how long a started engine may take to be a reachable manager
// again: a start after SIGKILL takes 10 s, an unlock up to 23 s.
const upLimit = 3 * time.Minute

// Outage is a planned stop of this manager's daemon. It first writes a record and starts a
// guard process. Whoever finds the record after its writer has died starts the daemon again.
type Outage struct {
	Client  *Client
	Control Control
	// Key returns the unlock key in the form SWMKEY-1-…, empty for none.
	Key      func(context.Context) (string, error)
	StateDir string
	// Guard starts a process that calls Recall when this one is gone.
	Guard func(ctx context.Context) error
	// Fence, if set, is the last check before the stop. An error forbids the stop.
	Fence func(ctx context.Context, nodeID string) error
	// AllowOutage lets the only manager of a swarm be stopped.
	AllowOutage bool
	// Anyway skips the quorum check, for a swarm that has no quorum.
	Anyway bool

	gossipHost string // where port 7946 was open before the stop, if it was
}

// record identifies the process that stopped the engine.
type record struct {
	PID    int       `json:"pid"`
	Start  uint64    `json:"start_time"`
	NodeID string    `json:"node_id"`
	Since  time.Time `json:"since"`
}

func (o *Outage) path() string { return filepath.Join(o.StateDir, "engine-down.json") }

// Stop stops the daemon if a majority stays reachable without this manager. Otherwise
// it changes nothing and returns ErrUnsafe.
func (o *Outage) Stop(ctx context.Context) error {
	nodeID, err := o.mayStop(ctx)
	if err != nil {
		return err
	}
	if err := o.write(nodeID); err != nil {
		return err
	}
	if err := o.Guard(ctx); err != nil {
		return errors.Join(fmt.Errorf("start guard: %w", err), durable.Remove(o.path()))
	}
	return o.Control.Stop(ctx)
}

func (o *Outage) mayStop(ctx context.Context) (nodeID string, err error) {
	if o.Anyway {
		return "", nil
	}
	st, err := o.Client.Status(ctx)
	if err != nil {
		return "", err
	}
	if err := st.checkHost(); err != nil {
		return "", err
	}
	if st.NodeAddr != "" && gossips(ctx, st.NodeAddr) {
		o.gossipHost = st.NodeAddr
	}
	view, err := o.Client.settledQuorum(ctx)
	if err != nil {
		return "", fmt.Errorf("%w: the managers cannot be counted: %w", ErrUnsafe, err)
	}
	safe, reason := quorum.Judge(view).SafeToStop(st.NodeID)
	if !safe && !(o.AllowOutage && len(view.Voters) == 1) {
		return "", fmt.Errorf("%w: %s", ErrUnsafe, reason)
	}
	if o.Fence == nil {
		return st.NodeID, nil
	}
	return st.NodeID, o.Fence(ctx, st.NodeID)
}

// settleLimit is the wait for a manager that has just come back. Docker lists it as down for
// some seconds, and no other may stop meanwhile.
const settleLimit = 20 * time.Second

func (c *Client) settledQuorum(ctx context.Context) (quorum.View, error) {
	for begin := time.Now(); ; {
		view, err := c.Quorum(ctx)
		if err != nil || !view.Settling() || time.Since(begin) > settleLimit {
			return view, err
		}
		if await.Sleep(ctx, 500*time.Millisecond) != nil {
			return view, ctx.Err()
		}
	}
}

// checkHost compares the node id with this host's certificate, if there is one. A container
// has none.
func (st Status) checkHost() error {
	file, err := os.ReadFile(filepath.Join(st.DataRoot, "swarm", "certificates", "swarm-node.crt"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read node certificate: %v", err)
	}
	certs, err := snapshot.ParseCertificates(file)
	if err != nil {
		return fmt.Errorf("read node certificate: %v", err)
	}
	if own := certs[0].Subject.CommonName; own != st.NodeID {
		return fmt.Errorf("%w: it is node %s, and this host is node %s", ErrOtherHost, st.NodeID, own)
	}
	return nil
}

func (o *Outage) write(nodeID string) error {
	start, err := StartTime(os.Getpid())
	if err != nil {
		return err
	}
	data, err := json.Marshal(record{os.Getpid(), start, nodeID, time.Now().UTC()})
	if err != nil {
		return fmt.Errorf("encode record: %w", err)
	}
	return durable.WriteFile(o.path(), data, 0o600)
}

// OutageSince returns when swarmdr stopped the local daemon, or zero.
func OutageSince(stateDir string) (time.Time, error) {
	r, err := (&Outage{StateDir: stateDir}).read()
	if r == nil {
		return time.Time{}, err
	}
	return r.Since, err
}

func (o *Outage) read() (*record, error) { return readRecord[record](o.path(), "record") }

// readRecord returns nil if the file does not exist.
func readRecord[T any](path, noun string) (*T, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", noun, err)
	}
	note := new(T)
	if err := json.Unmarshal(data, note); err != nil {
		return nil, fmt.Errorf("read %s %s: %v", noun, path, err)
	}
	return note, nil
}

// Start starts and unlocks the daemon, waits until it is a reachable manager, and removes
// the record. Without a record it does nothing. With Anyway it always starts the daemon and
// waits only for the API. It returns recovery.ErrHeld for a held daemon.
func (o *Outage) Start(ctx context.Context) error {
	r, err := o.read()
	if err != nil || r == nil && !o.Anyway {
		return err
	}
	if err := o.bringUp(ctx, r); err != nil {
		return err
	}
	if err := o.restoreOverlay(ctx, r); err != nil {
		return err
	}
	return durable.Remove(o.path())
}

func (o *Outage) bringUp(ctx context.Context, r *record) error {
	limited, cancel := context.WithTimeout(ctx, upLimit)
	defer cancel()
	if err := o.startUnheld(limited); err != nil {
		return err
	}
	if err := o.Client.WaitAPI(limited); err != nil {
		return err
	}
	defer o.startDependents(ctx) // unlocked or not
	if r == nil || r.NodeID == "" {
		return nil
	}
	return o.unlockAndWait(limited, r.NodeID)
}

func (o *Outage) startDependents(ctx context.Context) {
	if c, ok := o.Control.(interface{ StartDependents(context.Context) }); ok {
		c.StartDependents(ctx)
	}
}

func (o *Outage) unlockAndWait(ctx context.Context, nodeID string) error {
	st, err := o.Client.Status(ctx)
	if err != nil {
		return err
	}
	if st.State == StateLocked {
		key, err := o.Key(ctx)
		if err != nil {
			return err
		}
		if err := o.Client.Unlock(ctx, key); err != nil {
			return err
		}
	}
	return o.Client.WaitReachable(ctx, nodeID)
}

// Recall starts a daemon that a dead process left down, and reports whether it did. The
// guard and every new run call it. If that process still runs, Recall waits for it or,
// without wait, returns ErrBusy. Concurrent callers wait for the first. A held daemon stays
// down.
func (o *Outage) Recall(ctx context.Context, wait bool) (bool, error) {
	return o.recall(ctx, wait, func(*record) error { return nil })
}

// TakeOver is Recall for a process that can work without the daemon. If the start fails, it
// returns true and the error, and takes over the record, so that no guard starts the daemon
// meanwhile.
func (o *Outage) TakeOver(ctx context.Context) (bool, error) {
	return o.recall(ctx, false, func(r *record) error { return o.write(r.NodeID) })
}

func (o *Outage) recall(ctx context.Context, wait bool, onFailure func(*record) error) (bool, error) {
	r, err := o.read()
	if r == nil || err != nil {
		return false, err
	}
	if h, err := o.held(); h != nil || err != nil {
		return false, err
	}
	if err := o.awaitGone(ctx, r, wait); err != nil {
		return false, err
	}
	lock, err := durable.LockFile(ctx, filepath.Join(o.StateDir, "outage.lock"))
	if err != nil {
		return false, err
	}
	defer lock.Close()
	now, err := o.read()
	if err != nil || now == nil || *now != *r {
		return false, err
	}
	if err := o.Start(context.WithoutCancel(ctx)); err != nil {
		recordErr := onFailure(now)
		return recordErr == nil, errors.Join(err, recordErr)
	}
	return true, nil
}

func (o *Outage) awaitGone(ctx context.Context, r *record, wait bool) error {
	limited, cancel := ctx, context.CancelFunc(func() {})
	if !wait {
		limited, cancel = context.WithTimeout(ctx, time.Millisecond)
	}
	defer cancel()
	err := WaitGone(limited, r.PID, r.Start)
	switch {
	case err == nil:
		return nil
	case ctx.Err() == nil && errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w: process %d", ErrBusy, r.PID)
	}
	return fmt.Errorf("wait for the process that stopped the engine: %w", err)
}

// Control stops and starts the local daemon. Both methods are idempotent and time out.
type Control interface {
	// Stop returns when the daemon is down and stays down. A daemon that does
	// not obey is killed.
	Stop(ctx context.Context) error
	// Start may return before the API answers: see Client.WaitAPI.
	Start(ctx context.Context) error
}
