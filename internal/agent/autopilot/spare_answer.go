package autopilot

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
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// orderTimeout bounds a restart, and one attempt to join.
const orderTimeout = 4 * time.Minute

var (
	errNotWorker   = errors.New("this node is not a worker")
	errNotActMode  = errors.New("autopilot.mode is not set to act on this host")
	errKeptStopped = errors.New("dockerd on this host is kept stopped for a recovery")
)

// NodeAPI is the part of [engine.Client] that a Spare uses.
type NodeAPI interface {
	EngineVersion(ctx context.Context) (string, error)
	Status(ctx context.Context) (engine.Status, error)
	Managers(ctx context.Context) ([]engine.Node, error)
	LeaveForce(ctx context.Context) error
	RemoveTaskContainers(ctx context.Context, nodeID string) error
	Join(ctx context.Context, o engine.JoinOptions) error
}

// SpareOptions configure a Spare. All fields are required, and are used concurrently.
type SpareOptions struct {
	Config func() *config.Config
	Dir    string // swarm directory
	Engine NodeAPI
	// Key returns the zero key if none is configured.
	Key func(context.Context) (unlock.Key, error)
	// Restart stops and starts dockerd. dockerd starts even if this process is killed.
	Restart func(context.Context) error
	// Serving and Reaches come from this host's pilot.
	Serving func() bool
	Reaches func() []string
	Log     *slog.Logger
}

// Spare answers the pilots for this host, whatever its role. Its methods may be called concurrently.
type Spare struct {
	o       SpareOptions
	port    port
	invited chan struct{}
	// restarted has the node IDs under which this process has restarted dockerd.
	restarted sync.Map
	// restartedToLeave is when leave last restarted dockerd. Only Run uses it.
	restartedToLeave time.Time
	// testingLock keeps a report from mistaking the lock test of another report for a backup.
	testingLock sync.Mutex
	// logEnd avoids reading the log from its start.
	logEnd atomic.Pointer[raftlog.End]
}

// NewSpare returns a Spare. It accepts invitations at once, and follows them in Run.
func NewSpare(o SpareOptions) *Spare { return &Spare{o: o, invited: make(chan struct{}, 1)} }

// certificate returns the ID and role of this node. nodeID is empty outside of a swarm.
func (s *Spare) certificate() (nodeID string, manager bool) {
	chain, err := nodecert.Read(filepath.Join(s.o.Dir, nodecert.CertFile))
	if err != nil {
		return "", false
	}
	return chain[0].Subject.CommonName, slices.Contains(chain[0].Subject.OrganizationalUnit, nodecert.ManagerRole)
}

// IsManager reports whether this host has the certificate of a manager.
func (s *Spare) IsManager() bool {
	_, manager := s.certificate()
	return manager
}

// Trusts reports whether to answer a node that has a manager's certificate of this swarm. The node
// must be in dockerd's list of managers. The exception is a manager that has lost its swarm, whose
// list lacks the nodes promoted since.
func (s *Spare) Trusts(nodeID string) bool {
	return s.o.Config().Autopilot.Enabled() && (slices.Contains(s.knownManagers(), nodeID) || (s.IsManager() && !s.o.Serving()))
}

func (s *Spare) knownManagers() (ids []string) {
	remotes, _ := recovery.ReadRemotes(s.o.Dir) // a missing file means no known managers
	for _, r := range remotes {
		ids = append(ids, r.NodeID)
	}
	return ids
}

// Answer implements rpc.Standby. The answer to an order is an empty report.
func (s *Spare) Answer(ctx context.Context, r membership.Request) (none membership.Report, err error) {
	switch {
	case r.Order == "":
		return s.report(ctx, r.Nonce), nil
	case r.Order != membership.OrderRejoin && s.IsManager():
		return none, errNotWorker
	case r.Order == membership.OrderListen:
		s.port.listen(s.settings().listenAddr(), r)
		return none, nil
	case !s.o.Config().Autopilot.Acts():
		return none, errNotActMode
	}
	return none, s.withLock(context.WithoutCancel(ctx), func(ctx context.Context) error {
		if r.Order == membership.OrderRejoin {
			r.Invitation.From = r.From
			return s.accept(ctx, *r.Invitation)
		}
		return s.restartSpare(ctx)
	})
}

// withLock runs work while no backup and no recovery runs on this host.
func (s *Spare) withLock(ctx context.Context, work func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	lock, err := host.New(*s.o.Config(), host.Options{}).Lock(ctx, 0)
	if err != nil {
		return err
	}
	defer lock.Close()
	if s.isHeld() {
		return errKeptStopped
	}
	return work(ctx)
}

func (s *Spare) isHeld() bool {
	hold, err := dockerd.ReadHold(s.o.Config().StateDir)
	return hold != nil || err != nil
}

func (s *Spare) restartSpare(ctx context.Context) error {
	nodeID, _ := s.certificate()
	if s.joinAddr(ctx, nodeID) == "" {
		return nil
	}
	s.o.Log.Warn("the autopilot restarts dockerd here, so that this spare can become a manager")
	if err := s.o.Restart(ctx); err != nil {
		return fmt.Errorf("restart dockerd: %w", err)
	}
	s.restarted.Store(nodeID, true)
	return await.Done(ctx, func() (bool, error) {
		st, err := s.o.Engine.Status(ctx)
		return st.State == engine.StateActive, err
	})
}
