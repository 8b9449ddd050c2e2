package dockerd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// A hold is a file, so it survives a restart of the agent or the host. Whoever starts dockerd must
// take the hold's lock and check the file first.
func (o *Outage) holdPath() string { return filepath.Join(o.StateDir, "held.json") }

// holdRecord is marked Released before dockerd starts, so that FinishRelease can complete a release
// that was killed.
type holdRecord struct {
	recovery.Hold
	Released bool `json:"released,omitempty"`
}

// ReadHold returns the recovery that keeps dockerd stopped, or nil.
func ReadHold(stateDir string) (*recovery.Hold, error) {
	return (&Outage{StateDir: stateDir}).held()
}

// ReadRelease returns the hold of an unfinished Release, or nil.
func ReadRelease(stateDir string) (*recovery.Hold, error) {
	r, err := (&Outage{StateDir: stateDir}).readHold()
	if r == nil || err != nil || !r.Released {
		return nil, err
	}
	return &r.Hold, nil
}

func (o *Outage) held() (*recovery.Hold, error) {
	r, err := o.readHold()
	if r == nil || err != nil || r.Released {
		return nil, err
	}
	return &r.Hold, nil
}

func (o *Outage) readHold() (*holdRecord, error) {
	return durable.ReadJSON[holdRecord](o.holdPath(), "hold")
}

func (o *Outage) lockHold(ctx context.Context) (io.Closer, error) {
	return durable.Lock(ctx, filepath.Join(o.StateDir, "hold.lock"))
}

// Hold stops dockerd and keeps it stopped for the recovery h. It is idempotent. It changes nothing and
// returns recovery.ErrHeld if dockerd is kept stopped for another manager, recovery.ErrQuorumAlive if
// dockerd follows a leader, or ErrNoRestart like CheckStop. It needs a unix socket to verify the stop.
func (o *Outage) Hold(ctx context.Context, h recovery.Hold) error {
	if !o.Client.IsLocal() {
		return errors.New("keep dockerd stopped: the Docker host is not a unix socket, so the stop cannot be verified. Stop dockerd manually")
	}
	lock, err := o.lockHold(ctx)
	if err != nil {
		return err
	}
	defer lock.Close()
	now, err := o.held()
	if err != nil {
		return err
	}
	if now != nil && now.From != h.From {
		return heldError(now)
	}
	if recovery.HasQuorum(ctx, engine.OwnDaemon{Daemon: engine.Daemon{Client: o.Client}}) {
		return fmt.Errorf("%w: this manager follows a leader", recovery.ErrQuorumAlive)
	}
	h.Since = time.Now().UTC()
	if now != nil {
		h.Since = now.Since
	} else if err := o.CheckStop(ctx); err != nil {
		return err
	}
	if err := durable.WriteJSON(o.holdPath(), holdRecord{Hold: h}); err != nil {
		return err
	}
	return o.Control.Stop(ctx)
}

// KeepHeld stops a dockerd that is running despite a hold, as after a reboot, and reports whether it
// was running. It skips CheckStop: a second swarm is worse than a dockerd that does not start.
func (o *Outage) KeepHeld(ctx context.Context) (bool, error) {
	if h, err := o.held(); h == nil || err != nil {
		return false, err
	}
	lock, err := o.lockHold(ctx)
	if err != nil {
		return false, err
	}
	defer lock.Close()
	if h, err := o.held(); h == nil || err != nil {
		return false, err
	}
	_, err = engine.OwnDaemon{Daemon: engine.Daemon{Client: o.Client}}.Status(ctx)
	if errors.Is(err, recovery.ErrStopped) || (err != nil && !o.Client.IsLocal()) {
		return false, nil
	}
	return true, o.Control.Stop(ctx)
}

// Release starts a dockerd that is kept stopped, waits for its API and returns the hold. If from is
// set, it releases only that node's hold. The hold ends even if dockerd does not come up.
func (o *Outage) Release(ctx context.Context, from string) (*recovery.Hold, error) {
	return o.release(ctx, func(r *holdRecord) bool { return from == "" || r.From == from })
}

// FinishRelease completes an interrupted or failed Release. It returns nil if there is none.
func (o *Outage) FinishRelease(ctx context.Context) (*recovery.Hold, error) {
	return o.release(ctx, func(r *holdRecord) bool { return r.Released })
}

func (o *Outage) release(ctx context.Context, may func(*holdRecord) bool) (*recovery.Hold, error) {
	lock, err := o.lockHold(ctx)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	r, err := o.readHold()
	if err != nil || r == nil || !may(r) {
		return nil, err
	}
	r.Released = true
	if err := durable.WriteJSON(o.holdPath(), *r); err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, upTimeout)
	defer cancel()
	if err := o.Control.Start(limited); err != nil {
		return nil, err
	}
	if err := o.Client.WaitAPI(limited); err != nil {
		return nil, err
	}
	o.startDependents(ctx)
	return &r.Hold, errors.Join(durable.Remove(o.path()), durable.Remove(o.holdPath()))
}

// startUnheld returns recovery.ErrHeld if a recovery keeps dockerd stopped.
func (o *Outage) startUnheld(ctx context.Context) error {
	lock, err := o.lockHold(ctx)
	if err != nil {
		return err
	}
	defer lock.Close()
	h, err := o.held()
	if err != nil {
		return err
	}
	if h != nil {
		return heldError(h)
	}
	return o.Control.Start(ctx)
}

func heldError(h *recovery.Hold) error {
	return fmt.Errorf("%w: %s of node %s", recovery.ErrHeld, h.Token, h.From)
}
