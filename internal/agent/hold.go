package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

var _ rpc.Holder = (*Agent)(nil)

const (
	// holdInterval is how long dockerd may run after a reboot while a recovery keeps it stopped.
	holdInterval = 5 * time.Second
	// evidenceTimeout bounds readPosition, and engineTimeout bounds its API call. Without a leader
	// dockerd takes 20 s to answer.
	evidenceTimeout = 8 * time.Second
	engineTimeout   = 3 * time.Second
	maxEvidenceAge  = time.Second
)

// Evidence implements rpc.Holder.
func (a *Agent) Evidence(ctx context.Context) (recovery.Position, error) {
	return a.evidence.Get(maxEvidenceAge, func() (recovery.Position, error) {
		return a.readPosition(context.WithoutCancel(ctx))
	})
}

// readPosition uses a child because the log may be large.
func (a *Agent) readPosition(ctx context.Context) (recovery.Position, error) {
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	e := a.program.run(ctx, maxAnswer, nil, "recover", "evidence", "-o", "json", "--dir", a.dir, "--limit", engineTimeout.String())
	p := recovery.Position{}
	if err := json.Unmarshal(e.stdout, &p); err != nil || e.exit != 0 {
		return recovery.Position{}, e.kind.New("read the log: " + cmp.Or(e.err, "the output of the child process is malformed"))
	}
	return p, nil
}

// Hold implements rpc.Holder.
func (a *Agent) Hold(ctx context.Context, r rpc.HoldRequest) (recovery.Position, error) {
	log := a.log.With("recovery", r.Token, "of", r.From)
	err := a.withOutage(func(o *dockerd.Outage) error {
		return o.Hold(ctx, recovery.Hold{Token: r.Token, From: r.From})
	})
	switch {
	case errors.Is(err, recovery.ErrQuorumAlive):
		log.Warn("dockerd was not stopped for the recovery of another manager", "err", err)
		return recovery.Position{}, rpc.ErrHasLeader
	case errors.Is(err, recovery.ErrHeld):
		return recovery.Position{}, fmt.Errorf("%w: %v", rpc.ErrHeld, err)
	case err != nil:
		log.Error("dockerd cannot be stopped for the recovery of another manager", "err", err)
		return recovery.Position{}, err
	}
	log.Warn("the agent keeps dockerd stopped for the recovery of another manager")
	return a.readPosition(ctx)
}

// Release implements rpc.Holder.
func (a *Agent) Release(ctx context.Context, r rpc.HoldRequest) (recovery.Position, error) {
	err := a.withOutage(func(o *dockerd.Outage) error {
		released, err := o.Release(ctx, r.From)
		if released != nil {
			a.log.Warn("dockerd was started again by the recovery that kept it stopped", "recovery", released.Token)
		}
		return err
	})
	if err != nil {
		return recovery.Position{}, err
	}
	return a.readPosition(ctx)
}

// withOutage connects to dockerd again, because dockerd may have a different API version than when the
// agent started. The guard gets the configuration that the agent has accepted.
func (a *Agent) withOutage(do func(*dockerd.Outage) error) error {
	cfg := *a.config()
	options := a.host().Options()
	cfg.Host = options.DockerHost // a change needs a restart of the agent
	if options.ConfigFile != "" {
		options.ConfigFile = a.configCopy
	}
	h := host.New(cfg, options)
	defer h.Close()
	o, err := h.Outage()
	if err != nil {
		return err
	}
	o.Dir = a.dir
	return do(o)
}

// keepHeld stops dockerd again if it was started while a recovery keeps it stopped. It also finishes
// an interrupted release.
func (a *Agent) keepHeld(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := a.enforceHold(ctx); err != nil && ctx.Err() == nil {
			a.log.Error("cannot keep dockerd stopped for a recovery, or start it afterwards", "err", err)
		}
		_ = await.Sleep(ctx, holdInterval)
	}
	return nil
}

func (a *Agent) enforceHold(ctx context.Context) error {
	held, err := dockerd.ReadHold(a.initial.StateDir)
	if err != nil {
		return err
	}
	if held != nil {
		return a.stopHeld(ctx, held)
	}
	released, err := dockerd.ReadRelease(a.initial.StateDir)
	if released == nil || err != nil {
		return err
	}
	return a.startReleased(ctx)
}

func (a *Agent) stopHeld(ctx context.Context, h *recovery.Hold) error {
	return a.withOutage(func(o *dockerd.Outage) error {
		ran, err := o.KeepHeld(ctx)
		if ran && err == nil {
			a.log.Warn("dockerd was started while a recovery keeps it stopped, so the agent stopped it again. To release it, run `swarmdr recover unfence`", "recovery", h.Token, "of", h.From)
		}
		return err
	})
}

func (a *Agent) startReleased(ctx context.Context) error {
	return a.withOutage(func(o *dockerd.Outage) error {
		h, err := o.FinishRelease(ctx)
		if h != nil && err == nil {
			a.log.Warn("the agent finished an interrupted release from a recovery, and started dockerd", "recovery", h.Token, "of", h.From)
		}
		return err
	})
}

const restartInterval = 10 * time.Second

// restartEngine starts a dockerd that a killed run left stopped, and retries until it is up.
// That run's guard may try too; only one of them starts it.
func (a *Agent) restartEngine(ctx context.Context) error {
	return await.Until(ctx, restartInterval, func() (bool, error) {
		err := a.withOutage(func(o *dockerd.Outage) error {
			restarted, err := o.RestartAfterCrash(ctx, true)
			if restarted {
				a.log.Warn("an earlier run was killed while dockerd was stopped, so swarmdr started it again")
			}
			return err
		})
		if err != nil && ctx.Err() == nil {
			a.log.Error("an earlier run left dockerd stopped, and dockerd does not start", "err", err)
		}
		return err == nil, nil
	})
}
