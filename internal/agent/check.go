package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	maxLocalAge = 400 * time.Millisecond
	keyTimeout  = 10 * time.Second
	// logReadInterval is the minimum time between two reads of the voters from the log.
	logReadInterval = time.Minute
	logReadTimeout  = 30 * time.Second
)

// checker supplies a health.Monitor with the saved voters, the log on disk and the replies of the
// other agents.
type checker struct {
	a       *Agent
	monitor *health.Monitor
	local   func(context.Context) (health.Local, error)
	// The time, error and last index of the latest read of the log.
	readAt    time.Time
	readErr   error
	readIndex uint64
	answered  sync.Map // the node IDs of the agents that have answered since the start
}

func newChecker(a *Agent) *checker {
	l := &checker{a: a}
	l.monitor = health.NewMonitor(a.client, health.MonitorOptions{
		Local: health.LocalOptions{
			Version: a.host().Options().Version, Dir: a.dir, StateDir: a.initial.StateDir,
			Key:            a.unlockKey,
			Escrow:         func() bool { return len(a.config().Recipients) > 0 },
			KeySource:      func() quorum.KeySource { return health.KeySourceOf(a.host()) },
			SignerUnlisted: func() bool { return a.host().IsSignerUnlisted() },
		},
		CacheTTL: maxLocalAge, OnVoters: l.setRoster,
	})
	l.local = l.monitor.Local
	l.setRoster(a.state.members())
	return l
}

// setRoster admits the agents of these voters, and no others.
func (l *checker) setRoster(m health.Members) {
	var peers []rpc.Peer
	for _, v := range m.Voters {
		peers = append(peers, rpc.Peer{NodeID: v.ID, Hostname: v.Hostname, Addr: v.Addr})
	}
	l.a.roster.Set(peers)
}

// Local implements health.Agents.
func (l *checker) Local(ctx context.Context, nodeID, addr string) (health.Local, error) {
	c := l.a.config().Agent
	ctx, cancel := context.WithTimeout(ctx, time.Duration(c.PeersTimeout))
	defer cancel()
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return health.Local{}, fmt.Errorf("find its agent: %v", err)
	}
	_, port, err := net.SplitHostPort(c.Listen)
	if err != nil {
		return health.Local{}, fmt.Errorf("find its agent: %v", err)
	}
	local, err := l.a.agents.Local(ctx, rpc.Peer{NodeID: nodeID, Hostname: l.a.hostOf(nodeID), Addr: net.JoinHostPort(host, port)})
	if diagnosis := rpc.Diagnosis(err); diagnosis != nil {
		return local, health.AgentError{Err: diagnosis, Remedy: rpc.Remedy(err, cmp.Or(l.a.hostOf(nodeID), host)), LacksKey: errors.Is(err, rpc.ErrNoNodeKey)}
	}
	if errors.Is(err, rpc.ErrNoIdentity) && errors.Is(err, unlock.ErrLocked) {
		self := l.a.name()
		return local, health.AgentError{Err: fmt.Errorf("the agent on %s cannot read the key of its own node", self), Remedy: rpc.Remedy(rpc.ErrNoNodeKey, self)}
	}
	if errno := syscall.Errno(0); errors.Is(err, rpc.ErrNoAgent) && errors.As(err, &errno) {
		err = fmt.Errorf("port %s: %w", port, errno) // the finding names the manager
	}
	if err == nil {
		l.answered.Store(nodeID, true)
	} else if errors.Is(err, syscall.ECONNREFUSED) && l.neverRan(nodeID) {
		err = health.NotSetUpError{Err: err}
	}
	return local, err
}

// neverRan reports whether there is no sign that a manager was set up. A setup ends with a backup.
func (l *checker) neverRan(nodeID string) bool {
	_, answered := l.answered.Load(nodeID)
	stored := l.a.store.last()
	return !answered && !stored.SnapshotsAt.IsZero() && stored.err == nil &&
		!slices.ContainsFunc(stored.Snapshots, func(s health.Snapshot) bool { return s.NodeID == nodeID })
}

// errDemoted means that dockerd has discarded its log.
var errDemoted = errors.New("this node is no longer a manager")

var errWorker = errors.New("this node is a worker")

// isPlainWorker reports whether this node is a worker that has neither been a manager nor is
// configured to become one. Its agent has nothing to watch, and may have no access to the snapshots.
func (a *Agent) isPlainWorker() bool {
	if len(a.config().Recipients) > 0 || len(a.state.members().Voters) > 0 {
		return false
	}
	_, _, err := swarmdir.ReadNodeKey(os.DirFS(a.dir))
	return errors.Is(err, raftlog.ErrWorkerDir)
}

func (l *checker) demoted(ctx context.Context) bool {
	_, err := l.local(ctx)
	return errors.Is(err, raftlog.ErrWorkerDir)
}

func (l *checker) check(ctx context.Context) (health.Result, error) {
	if l.demoted(ctx) {
		return health.Result{}, errDemoted
	}
	o := health.Options{
		Known: l.knownVoters(ctx), Log: l.refreshVoters, ZoneLabel: l.a.config().ZoneLabel, Shipping: l.a.shippingHealth(),
		Kit: l.a.kitHealth(), UnitDisabled: unitIsDisabled(os.DirFS("/")), Undelivered: l.a.notifier.failing(), PageError: l.a.pageError,
		SingleManager: l.a.host().IsSingleManager(), Cluster: host.ReadClusterRecord(l.a.initial.StateDir),
		PatchedEngine: l.a.config().PatchedEngine, Replay: l.readVoters, Callers: l.a.callers.current(),
		Ages: func(context.Context) (backup, drill quorum.Age) {
			if r := l.a.Newest(); r != nil {
				return r.Ages()
			}
			return backup, drill
		},
	}
	if l.a.config().Agent.Listen != "" {
		o.Agents = l
	}
	return l.monitor.Check(ctx, o)
}

// knownVoters returns the saved voters. If they came from the log and it has grown, it
// returns none, so that the log is read again.
func (l *checker) knownVoters(ctx context.Context) health.Members {
	known := l.a.state.members()
	logged := l.a.state.fromLog()
	if !logged || time.Since(l.readAt) < logReadInterval {
		return known
	}
	if local, err := l.local(ctx); err != nil || local.Index == l.readIndex {
		return known
	}
	return health.Members{}
}

// refreshVoters reads the voters from the log, admits their agents and saves the list. On failure it
// keeps the saved voters. A child reads the log, because the state may be hundreds of MB.
func (l *checker) refreshVoters(ctx context.Context) (health.Members, error) {
	if l.readErr != nil && time.Since(l.readAt) < logReadInterval {
		return health.Members{}, l.readErr
	}
	local, _ := l.local(ctx) // index 0 after an error
	known, err := l.readVoters(ctx)
	l.readAt = time.Now()
	l.readErr = err
	if old := l.a.state.members(); err != nil && len(old.Voters) > 0 {
		return old, nil
	}
	if err != nil {
		return health.Members{}, err
	}
	l.readIndex = local.Index
	known.Self = cmp.Or(known.Self, local.NodeID) // empty if no key decrypts the log
	l.a.state.setMembersFromLog(known)
	l.setRoster(known)
	return known, nil
}

func (l *checker) readVoters(ctx context.Context) (health.Members, error) {
	answer, _, err := l.a.program.query(ctx, logReadTimeout, topicVoters, "--dir", l.a.dir)
	if err != nil {
		return health.Members{}, fmt.Errorf("read the managers from the log: %w", err)
	}
	members := answer.Members.restore()
	members.StateBytes = answer.StateBytes
	return members, nil
}
