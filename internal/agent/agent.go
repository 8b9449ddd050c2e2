// Package agent is the daemon of a manager: it schedules, watches, serves and
// notifies.
//
// The agent stays small: work that needs memory or time, such as a backup, runs as a child
// process of the same program. The agent holds only the last [health.Report], and saves what
// must survive a restart in its state directory.
package agent

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/swarmdr/swarmdr/internal/agent/autopilot"
	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/ship"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Options configure an agent. All are required. The functions are called concurrently.
type Options struct {
	Version string
	Config  config.Config
	Host    string // docker host URL
	Dir     string // swarm directory
	// Exe is this program, Env the environment of its children.
	Exe string
	Env []string
	// A signal on Reload calls Load. If that fails, the old configuration stays.
	Reload <-chan os.Signal
	Load   func() (config.Config, error)
	// Key returns the zero key if none is configured.
	Key func(context.Context, config.Config) (unlock.Key, error)
	// RestartEngine starts an engine that a killed run left down, and reports whether it did.
	RestartEngine func(context.Context, config.Config) (bool, error)
	// Outage stops and starts the engine for another manager's recovery. The caller closes its
	// client.
	Outage func(config.Config) (*dockerd.Outage, error)
	// Ship opens the stores and keys for shipping. The agent sets the other options.
	Ship func(config.Config) (ship.Options, error)
	Log  *slog.Logger
}

// Agent is a running agent.
type Agent struct {
	Options
	conf     atomic.Pointer[config.Config]
	client   *engine.Client
	identity *rpc.Identity
	roots    *roots
	fleet    *rpc.Client
	roster   rpc.Roster
	runner   *schedule.Runner
	pilot    *autopilot.Pilot
	spare    *autopilot.Spare
	watcher  *watcher
	store    *observer
	changes  *observer
	notifier *notifier
	waiters  waiters
	shipping shipping
	state    *state
	gaps     sync.Map // *schedule.Line to time.Duration
	evidence health.Cache[recovery.Position]
	drillErr errorLatch
	newest   atomic.Pointer[health.Report]
}

// Run runs an agent until ctx ends or one of its parts fails, and waits for all of them.
func Run(ctx context.Context, o Options) error {
	if err := durable.MkdirAll(o.Config.StateDir); err != nil {
		return fmt.Errorf("create state directory: %w", err)
	}
	client, err := engine.Connect(o.Host, engine.Options{})
	if err != nil {
		return err
	}
	defer client.Close()
	a := &Agent{Options: o, client: client}
	a.conf.Store(&o.Config)
	a.state = loadState(a.path("agent.json"), o.Log)
	a.setUp()
	defer a.fleet.Close()
	all, err := schedulesOf(o.Config)
	if err != nil {
		return err
	}
	a.runner.Set(all)
	server, err := rpc.Listen(a.serverOptions())
	if err != nil {
		return fmt.Errorf("answer others: %w", err)
	}
	return a.run(ctx, server)
}

func (a *Agent) run(ctx context.Context, server *rpc.Server) error {
	g := newGroup(ctx)
	g.run("answer others", server.Serve)
	g.run("run schedules", a.runner.Run)
	g.run("notify", a.notifier.run)
	g.run("ship the log", a.ship)
	g.run("list the stores", a.store.run)
	g.run("read the log", a.changes.run)
	g.run("restart the engine", a.restartEngine)
	g.run("keep the engine stopped", a.keepHeld)
	g.run("unlock at start", a.unlockAtStart)
	g.run("exchange signers", a.syncSigners)
	g.run("track the CA", a.roots.run)
	g.run("run the autopilot", a.pilot.Run)
	g.run("join as a worker", a.spare.Run)
	g.run("watch", a.watcher.run)
	return g.wait()
}

func (a *Agent) setUp() {
	a.roots = &roots{a: a}
	a.identity = rpc.NewIdentity(rpc.IdentityOptions{
		Dir: a.Dir, Manager: a.roster.Has, Roots: a.roots.list,
		Key: func() (unlock.Key, error) {
			ctx, cancel := context.WithTimeout(context.Background(), keyLimit)
			defer cancel()
			return a.Key(ctx, *a.config())
		},
	})
	a.fleet = rpc.NewClient(a.identity)
	a.store = newObserver(a, storeEvery, "store")
	a.changes = newObserver(a, changesEvery, "changes")
	a.shipping.changed = make(chan struct{}, 1)
	a.notifier = newNotifier(a)
	a.watcher = newWatcher(a)
	a.setUpAutopilot()
	a.runner = schedule.NewRunner(schedule.Options{
		Node: a.name(), Store: schedule.File(a.path("schedules.json")), Job: a.job, Notice: a.onScheduleEvent,
		Failed: func(err error) { a.Log.Error("the state of the schedules cannot be saved", "err", err) },
	})
}

func (a *Agent) config() *config.Config { return a.conf.Load() }

func (a *Agent) path(name string) string { return filepath.Join(a.Config.StateDir, name) }

// name returns the node id, or the host name outside a swarm.
func (a *Agent) name() string {
	if id, err := a.identity.NodeID(); err == nil {
		return id
	}
	host, err := os.Hostname()
	if err != nil {
		return ""
	}
	return host
}

// Newest returns the last report, or nil before the first check.
func (a *Agent) Newest() *health.Report { return a.newest.Load() }
