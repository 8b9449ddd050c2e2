// Package standby is the autopilot's counterpart on every host. It reports whether a spare
// is fit, restarts its dockerd, and joins a replaced manager as a worker.
//
// It only answers. It never calls the agent of a manager, and it changes nothing unless
// the mode on its own host is act.
package standby

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// orderLimit bounds a restart, and one attempt to join.
const orderLimit = 4 * time.Minute

// Options are what a Host needs, all of it. The functions are called concurrently.
type Options struct {
	Config func() *config.Config
	Dir    string // swarm directory
	Engine *engine.Client
	// Key returns the zero key if none is configured.
	Key func(context.Context) (unlock.Key, error)
	// Restart stops and starts dockerd. It comes up even if this process is killed.
	Restart func(context.Context) error
	// Serving and Reaches are those of this host's pilot.
	Serving func() bool
	Reaches func() []string
	Log     *slog.Logger
}

// Host answers for this host. Its methods may be called concurrently.
type Host struct {
	o       Options
	port    port
	invited chan struct{}
	// restarted has the node ids under which this process has restarted dockerd.
	restarted sync.Map
	// testingLock keeps two reports from taking each other for a backup.
	testingLock sync.Mutex
	// logEnd saves reading the log from its start.
	logEnd atomic.Pointer[raftlog.End]
}

// New returns a host. It accepts invitations at once, and follows them in Run.
func New(o Options) *Host { return &Host{o: o, invited: make(chan struct{}, 1)} }

// certificate returns who this node is. nodeID is empty outside of a swarm.
func (h *Host) certificate() (nodeID string, manager bool) {
	chain, err := nodecert.Read(filepath.Join(h.o.Dir, nodecert.CertFile))
	if err != nil {
		return "", false
	}
	return chain[0].Subject.CommonName, slices.Contains(chain[0].Subject.OrganizationalUnit, nodecert.ManagerRole)
}

// IsManager reports whether this host has the certificate of a manager.
func (h *Host) IsManager() bool {
	_, manager := h.certificate()
	return manager
}

// Trusts reports whether to answer a node that has a manager's certificate of this swarm.
// It must be a manager that dockerd knows. But a manager that has lost its swarm cannot know
// who was promoted since.
func (h *Host) Trusts(nodeID string) bool {
	return h.o.Config().Autopilot.Enabled() && (slices.Contains(h.knownManagers(), nodeID) || h.IsManager() && !h.o.Serving())
}

func (h *Host) knownManagers() (ids []string) {
	remotes, _ := recovery.ReadRemotes(h.o.Dir) // without the file it knows none
	for _, r := range remotes {
		ids = append(ids, r.NodeID)
	}
	return ids
}

// Answer implements fleet.Standby. The answer to an order is an empty report.
func (h *Host) Answer(ctx context.Context, r membership.Request) (none membership.Report, err error) {
	switch {
	case r.Order == "":
		return h.report(ctx, r.Nonce), nil
	case r.Order != membership.OrderRejoin && h.IsManager():
		return none, errors.New("this node is not a worker")
	case r.Order == membership.OrderListen:
		h.port.listen(h.settings().listenAddr(), r)
		return none, nil
	case !h.o.Config().Autopilot.Acts():
		return none, errors.New("autopilot.mode is not act on this host")
	}
	return none, h.withLock(context.WithoutCancel(ctx), func(ctx context.Context) error {
		if r.Order == membership.OrderRejoin {
			r.Invitation.From = r.From
			return h.accept(ctx, *r.Invitation)
		}
		return h.restartSpare(ctx)
	})
}

// withLock runs work while no backup and no recovery runs on this host.
func (h *Host) withLock(ctx context.Context, work func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, orderLimit)
	defer cancel()
	lock, err := host.Lock(ctx, *h.o.Config(), 0)
	if err != nil {
		return err
	}
	defer lock.Close()
	if h.isHeld() {
		return errors.New("this host is held for a recovery")
	}
	return work(ctx)
}

func (h *Host) isHeld() bool {
	hold, err := engine.ReadHold(h.o.Config().StateDir)
	return hold != nil || err != nil
}

func (h *Host) restartSpare(ctx context.Context) error {
	nodeID, _ := h.certificate()
	if h.joinAddr(ctx, nodeID) == "" {
		return nil
	}
	h.o.Log.Warn("the autopilot restarts dockerd here, so that this spare can become a manager")
	if err := h.o.Restart(ctx); err != nil {
		return fmt.Errorf("restart dockerd: %w", err)
	}
	h.restarted.Store(nodeID, true)
	return await.Done(ctx, func() (bool, error) {
		st, err := h.o.Engine.Status(ctx)
		return st.State == engine.StateActive, err
	})
}
