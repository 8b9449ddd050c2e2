// Package dockerd stops and starts the dockerd of this host, through systemd or configured
// commands ([Control]).
//
// An [Outage] is a stop that is safe for the quorum and survives a crash of swarmdr: it is
// recorded on disk first, and a guard process starts dockerd again if swarmdr is killed. A
// hold ([Outage.Hold]) keeps dockerd stopped for a recovery on another manager.
package dockerd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

var (
	// ErrUnsafe is returned by Outage.Stop when the swarm would lose its quorum.
	ErrUnsafe = errors.New("not safe to stop")
	// ErrOtherHost is returned by Outage.Stop if the API belongs to another manager.
	ErrOtherHost = errors.New("the docker host is another manager")
	// ErrBusy is returned by RestartAfterCrash while the process that stopped dockerd still runs.
	ErrBusy = errors.New("another swarmdr process keeps dockerd stopped")
)

// upTimeout bounds how long a started dockerd may take to be a reachable manager again: a start after
// SIGKILL takes 10 s, an unlock up to 23 s.
const upTimeout = 3 * time.Minute

// Outage is a planned stop of this manager's dockerd. It first writes a record and starts a guard
// process. Whoever finds the record after its writer has died starts dockerd again.
type Outage struct {
	Client  *engine.Client
	Control Control
	// Key returns the unlock key in the form SWMKEY-1-…, empty for none.
	Key      func(context.Context) (string, error)
	StateDir string
	// Guard starts a process that calls RestartAfterCrash once this process has exited.
	Guard  func(ctx context.Context) error
	Notice Notice
	// LeaseCheck, if set, is the last check before the stop. An error forbids the stop.
	LeaseCheck func(ctx context.Context, nodeID string) error
	// AllowOutage lets the only manager of a swarm be stopped.
	AllowOutage bool
	// SkipQuorumCheck skips the quorum check, for a swarm that has no quorum.
	SkipQuorumCheck bool
	// Dir, if set, is the swarm directory that dockerd must use after its next start. ReplacesDir
	// means that the caller replaces its contents while dockerd is stopped.
	Dir         string
	ReplacesDir bool

	checked    time.Time // when Preflight last passed
	gossipHost string    // the host on which port 7946 was open before the stop, if any
}

// record identifies the process that stopped dockerd.
type record struct {
	PID    int       `json:"pid"`
	Start  uint64    `json:"start_time"`
	NodeID string    `json:"node_id"`
	Since  time.Time `json:"since"`
}

func (o *Outage) path() string { return filepath.Join(o.StateDir, "engine-down.json") }

// Stop stops dockerd if a majority stays reachable without this manager. Otherwise it changes nothing
// and returns ErrUnsafe. It returns ErrNoRestart like CheckStop.
func (o *Outage) Stop(ctx context.Context) error {
	running := o.Containers().running(ctx) // first, so that nothing slow follows the checks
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
	if err := o.Containers().add(running); err != nil {
		return errors.Join(err, durable.Remove(o.path()))
	}
	return o.Control.Stop(ctx)
}

func (o *Outage) mayStop(ctx context.Context) (nodeID string, err error) {
	if o.SkipQuorumCheck {
		return "", o.CheckStop(ctx)
	}
	st, err := o.Client.Status(ctx)
	if err != nil {
		return "", err
	}
	if err := checkHost(st); err != nil {
		return "", err
	}
	if err := o.checkStop(ctx, st); err != nil {
		return "", err
	}
	if st.NodeAddr != "" && probe.Gossips(ctx, st.NodeAddr) {
		o.gossipHost = st.NodeAddr
	}
	view, err := settledQuorum(ctx, o.Client)
	if err != nil {
		return "", fmt.Errorf("%w: the managers cannot be counted: %w", ErrUnsafe, err)
	}
	safe, reason := quorum.Judge(view).SafeToStop(st.NodeID)
	if !safe && !(o.AllowOutage && len(view.Voters) == 1) {
		return "", fmt.Errorf("%w: %s", ErrUnsafe, reason)
	}
	if o.LeaseCheck == nil {
		return st.NodeID, nil
	}
	return st.NodeID, o.LeaseCheck(ctx, st.NodeID)
}

// settleTimeout bounds the wait for a manager that has just restarted. Docker lists it as down for
// some seconds, and no other manager may stop meanwhile.
const settleTimeout = 20 * time.Second

func settledQuorum(ctx context.Context, c *engine.Client) (quorum.View, error) {
	for begin := time.Now(); ; {
		view, err := c.Quorum(ctx)
		if err != nil || !view.Settling() || time.Since(begin) > settleTimeout {
			return view, err
		}
		if await.Sleep(ctx, 500*time.Millisecond) != nil {
			return view, ctx.Err()
		}
	}
}

// checkHost compares the node ID with this host's certificate, if there is one. A container has none.
func checkHost(st engine.Status) error {
	certs, err := nodecert.Read(filepath.Join(st.DataRoot, "swarm", nodecert.CertFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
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
	return durable.WriteJSON(o.path(), record{os.Getpid(), start, nodeID, time.Now().UTC()})
}

// OutageSince returns when swarmdr stopped the local dockerd, or zero.
func OutageSince(stateDir string) (time.Time, error) {
	r, err := (&Outage{StateDir: stateDir}).read()
	if r == nil {
		return time.Time{}, err
	}
	return r.Since, err
}

func (o *Outage) read() (*record, error) { return durable.ReadJSON[record](o.path(), "record") }

// Start starts and unlocks dockerd, waits until it is a reachable manager, and removes the record.
// Without a record it does nothing. With SkipQuorumCheck it always starts dockerd and waits only for
// the API. It returns recovery.ErrHeld if a recovery keeps dockerd stopped.
func (o *Outage) Start(ctx context.Context) error {
	r, err := o.read()
	if err != nil || (r == nil && !o.SkipQuorumCheck) {
		return err
	}
	if err := o.bringUp(ctx, r); err != nil {
		return err
	}
	if err := o.restoreOverlay(ctx, r); err != nil {
		return err
	}
	if r != nil && r.NodeID != "" { // otherwise the node may not be in a swarm yet, and the caller starts them
		o.startContainers(ctx)
	}
	return durable.Remove(o.path())
}

func (o *Outage) bringUp(ctx context.Context, r *record) error {
	limited, cancel := context.WithTimeout(ctx, upTimeout)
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
	if st.State == engine.StateLocked {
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

// Control stops and starts the local dockerd. Both methods are idempotent and time out.
type Control interface {
	// Stop returns when dockerd is down and stays down. A dockerd that does not exit is killed.
	Stop(ctx context.Context) error
	// Start may return before the API answers: see Client.WaitAPI.
	Start(ctx context.Context) error
}

// Notice receives lines for the operator. If it is nil, they are dropped.
type Notice func(text string)

func (n Notice) printf(format string, args ...any) {
	if n != nil {
		n(fmt.Sprintf(format, args...))
	}
}
