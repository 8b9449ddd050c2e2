package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/ops/catalog"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/delta"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var (
	// ErrOtherToken is returned by Retire and Unretire.
	ErrOtherToken = errors.New("the token does not match this retirement")
	// ErrMoved is returned by Unretire if the swarm runs, or has run, on the new host.
	ErrMoved = errors.New("the swarm has moved")
)

const (
	// retireLockWait is the wait for a backup that is running.
	retireLockWait = 10 * time.Minute
	// agentExitTimeout is the wait for this host's agent, which checks for a retirement every second.
	agentExitTimeout = 30 * time.Second
)

// retirer retires this host's manager, or undoes that.
type retirer struct {
	*dockerd.Retirement
	host     *host.Host
	outage   *dockerd.Outage
	progress func(text string)
}

// lockRecovery excludes recoveries and other retirements. Close the lock to release it.
func lockRecovery(ctx context.Context, h *host.Host) (*dockerd.Outage, io.Closer, error) {
	outage, err := h.Outage()
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	lock, err := durable.Lock(ctx, filepath.Join(outage.StateDir, "recover.lock"))
	return outage, lock, err
}

// Retire stops the only manager permanently. It stops the writers and backs their data up. Then it stops
// dockerd, backs the swarm directory up, and renames it. After an error it starts everything again. If
// the process is killed, repeating the call resumes the retirement.
func Retire(ctx context.Context, h *host.Host, token string, o RetireOptions) (*dockerd.Retirement, error) {
	outage, lock, err := lockRecovery(ctx, h)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	r := retirer{host: h, outage: outage, progress: o.Progress}
	if r.Retirement, err = PlanRetirement(ctx, h, o); err != nil {
		return nil, err
	}
	if r.Token != token {
		return nil, ErrOtherToken
	}
	if !r.Finished.IsZero() {
		return r.Retirement, nil
	}
	if r.BacksUpData && r.Begun.IsZero() {
		if err := r.prepareData(ctx); err != nil {
			r.progress("The manager is not retired, and nothing was stopped.")
			return nil, err
		}
	}
	if !exists(r.Kept) {
		if err := r.begin(ctx); err != nil {
			return nil, err
		}
		if err := r.stopAndRename(ctx, o.Recipients); err != nil {
			r.progress("The manager is not retired. Starting dockerd again if it has stopped.")
			return nil, errors.Join(err, r.undo(context.WithoutCancel(ctx)))
		}
	}
	r.Finished = time.Now().UTC()
	return r.Retirement, r.Save(outage.StateDir)
}

func (r retirer) announce(step string) {
	steps := RetireSteps(r.Retirement)
	r.progress(fmt.Sprintf("[%d/%d] %s", slices.Index(steps, step)+1, len(steps), step))
}

// begin writes the journal while no backup runs. From then on other backups are refused.
func (r retirer) begin(ctx context.Context) error {
	lock, err := r.host.Lock(ctx, retireLockWait)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := r.outage.EnsureStarted(ctx); err != nil { // ends the work of any guard
		return err
	}
	if err := r.checkStop(ctx); err != nil {
		return err
	}
	r.Begun = time.Now().UTC()
	return r.Save(r.outage.StateDir)
}

// checkStop refuses to stop a dockerd that undo could not start.
func (r retirer) checkStop(ctx context.Context) error {
	r.outage.Dir = r.Dir
	return r.outage.CheckStop(ctx)
}

func (r retirer) stopAndRename(ctx context.Context, recipients host.Recipients) error {
	r.awaitAgentExit(ctx)
	if r.BacksUpData {
		if err := r.backUpData(ctx); err != nil {
			return err
		}
	}
	r.announce(RetireStop)
	if err := r.outage.Control.Stop(ctx); err != nil {
		return err
	}
	r.announce(RetireSnapshot)
	cfg := r.host.Config
	cfg.SwarmDir = r.Dir // dockerd cannot report it now
	last, err := backup.Run(ctx, r.host.WithConfig(cfg), backup.Options{
		Mode: snapshot.Hot, Retiring: true, Recipients: recipients, LockWait: retireLockWait,
	})
	if err != nil {
		return fmt.Errorf("take the last backup: %w", err)
	}
	r.Snapshot = string(last.Name)
	if err := r.Save(r.outage.StateDir); err != nil {
		return err
	}
	r.announce(RetireRename)
	if err := r.outage.Control.Stop(ctx); err != nil { // dockerd may have been started meanwhile
		return err
	}
	now, err := recovery.ReadPosition(r.Dir)
	if err != nil {
		return err
	}
	if now.Term != last.Contents.Term || now.Index != last.Contents.Index {
		return errors.New("dockerd was started during the last backup and has written to its log")
	}
	if last.Contents.Voters > 1 {
		return fmt.Errorf("%w, and another manager has joined", ErrNotOnlyManager)
	}
	return durable.Rename(r.Dir, r.Kept)
}

// awaitAgentExit keeps the agent from reporting the stop as an outage.
func (r retirer) awaitAgentExit(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, agentExitTimeout)
	defer cancel()
	err := await.Until(ctx, 200*time.Millisecond, func() (bool, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, "unix", r.host.Config.Agent.Socket)
		if err == nil {
			_ = conn.Close()
		}
		return err != nil && ctx.Err() == nil, nil
	})
	if err != nil {
		r.host.Noticef("warning: the agent on this host is still running. Stop it with `systemctl disable --now swarmdr`.")
	}
}

// UnretireOptions confirm that a retirement is undone.
type UnretireOptions struct {
	Token string
	// Force ignores newer backups in the stores, but not a manager that answers.
	Force bool
	// Progress must not be nil.
	Progress func(text string)
}

// Unretire puts the swarm directory back, and starts dockerd and the services. It returns the retirement that it has
// undone, or nil if there is none.
func Unretire(ctx context.Context, h *host.Host, o UnretireOptions) (*dockerd.Retirement, error) {
	outage, lock, err := lockRecovery(ctx, h)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	r := retirer{host: h, outage: outage, progress: o.Progress}
	if r.Retirement, err = dockerd.ReadRetirement(outage.StateDir); r.Retirement == nil {
		return nil, err
	}
	if r.Token != o.Token {
		return nil, ErrOtherToken
	}
	if !r.Finished.IsZero() || exists(r.Kept) {
		if err := r.refuseMoved(ctx, o.Force); err != nil {
			return nil, err
		}
		if err := standing.Accept(outage.StateDir); err != nil {
			return nil, err
		}
	}
	err = r.undo(ctx)
	if o.Force && !exists(r.Kept) {
		r.acceptTimeline(ctx)
	}
	return r.Retirement, err
}

// acceptTimeline keeps "latest" from meaning the backups of the new host.
func (r retirer) acceptTimeline(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, standing.Timeout)
	defer cancel()
	var cluster engine.Cluster
	client, err := r.host.Engine()
	if err == nil {
		cluster, err = client.Cluster(ctx)
	}
	if err == nil {
		err = catalog.AcceptTimeline(ctx, r.host, r.ClusterID, workload.ParseLineage(cluster.Labels).Own().ID, "the move to "+r.To+" was undone")
	}
	if err != nil {
		r.host.Noticef("warning: `latest` may still mean the backups of the new host: %v. Run `swarmdr status` when the stores answer.", err)
	}
}

// refuseMoved also checks the stores, because a locked or unreachable manager does not answer. It accepts any signer,
// because this host has never met the new one.
func (r retirer) refuseMoved(ctx context.Context, force bool) error {
	if a := probe.Peers(ctx, []string{r.To}, 0)[0].Answer; a.ClusterID == r.ClusterID {
		return fmt.Errorf("%w: its manager answers at %s", ErrMoved, r.To)
	}
	log, err := recovery.ReadPosition(r.Kept)
	if err != nil {
		return fmt.Errorf("read the retired swarm directory %s: %w", r.Kept, err)
	}
	ctx, cancel := context.WithTimeout(ctx, storesTimeout)
	defer cancel()
	for _, c := range r.host.StoreConfigs() {
		newer, err := newerBy(ctx, r.host, c, nil, snapshot.Contents{ClusterID: r.ClusterID, Term: log.Term, Index: log.Index})
		hasRival := errors.Is(err, delta.ErrSeveralTimelines)
		if hasRival && !force {
			return fmt.Errorf("%w: no manager answers at %s, but a store has backups from another copy of the swarm", ErrMoved, r.To)
		}
		if err != nil && !hasRival {
			r.host.Noticef("warning: cannot check a store for backups from the new host: %v", err)
		}
		if newer != "" && !force {
			return fmt.Errorf("%w: no manager answers at %s, but a store has a backup that is newer than this host's log", ErrMoved, r.To)
		}
	}
	return nil
}

func (r retirer) undo(ctx context.Context) error {
	if exists(r.Kept) {
		if err := r.renameBack(ctx); err != nil {
			return err
		}
	}
	if err := r.startEngine(ctx); err != nil {
		return err
	}
	stillHeld, err := r.startServices(ctx)
	if err != nil {
		return fmt.Errorf("start the stopped services: %w", err)
	}
	if err := r.outage.EndRetirement(); err != nil {
		return err
	}
	if len(stillHeld) > 0 {
		r.progress("This host is the manager again. When a held service runs, release it with `swarmdr services release SERVICE`.")
	}
	return errors.Join(stillHeld...)
}

func (r retirer) startEngine(ctx context.Context) error {
	if err := r.outage.StartRetired(ctx, r.Retirement); err != nil {
		return fmt.Errorf("%w: %w", snapshot.ErrEngineDown, err)
	}
	return nil
}

func (r retirer) renameBack(ctx context.Context) error {
	if exists(filepath.Join(r.Dir, nodecert.CertFile)) {
		return fmt.Errorf("%s now belongs to another node: %w", r.Dir, recovery.ErrOtherSwarm)
	}
	if err := r.checkStop(ctx); err != nil {
		return err
	}
	r.Finished = time.Time{} // otherwise the rename would invalidate the journal
	if err := r.Save(r.outage.StateDir); err != nil {
		return err
	}
	if err := r.outage.Control.Stop(ctx); err != nil {
		return err
	}
	if err := durable.Remove(r.Dir); err != nil { // dockerd creates an empty directory
		return err
	}
	return durable.Rename(r.Kept, r.Dir)
}
