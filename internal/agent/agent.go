// Package agent is the background service of a node: it runs schedules, monitors the swarm, serves requests and
// sends notifications.
//
// The agent stays small: work that needs memory or time, such as a backup, runs as a child process of
// the same program. The agent keeps only the last [health.Report], and saves what must survive a
// restart in its state directory.
package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/internal/agent/autopilot"
	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Agent is the background service of one host.
type Agent struct {
	current atomic.Pointer[host.Host] // replaced on reload
	// initial is the configuration at the start, for the settings that only a restart changes.
	initial    config.Config
	configCopy string // see loadConfig; empty without a configuration file
	dir        string // the swarm directory
	pageError  string // see listenForPage
	program    program
	log        *slog.Logger
	reload     <-chan os.Signal

	client    *engine.Client
	identity  *rpc.Identity
	roots     *roots
	agents    *rpc.Client
	roster    rpc.Roster
	runner    *schedule.Runner
	pilot     *autopilot.Pilot
	spare     *autopilot.Spare
	watcher   *watcher
	sentry    *sentry
	returned  returnedHosts
	callers   callers
	store     *observer
	changes   *observer
	kit       *observer
	causes    *observer
	notifier  *notifier
	waiters   waiters
	shipping  shipping
	state     *state
	gaps      sync.Map // *schedule.Line to time.Duration
	evidence  health.Cache[recovery.Position]
	drillErr  errorLatch
	followErr errorLatch
	newest    atomic.Pointer[health.Report]
	remotes   atomic.Pointer[[]recovery.Remote]
	// isReloading is set from the signal until the result of a reload.
	isReloading atomic.Bool
	// failedSlots has the names of the schedules whose last slot on this manager has failed.
	failedSlots sync.Map
}

// New reads and checks the configuration that o names, and finds the swarm directory. A bad
// configuration is a host.UsageError.
func New(ctx context.Context, o host.Options, log *slog.Logger) (*Agent, error) {
	self, err := ownProgram()
	if err != nil {
		return nil, err
	}
	a := &Agent{program: self, log: log}
	if a.initial, err = a.loadConfig(ctx, o); err != nil {
		return nil, err
	}
	if err := a.idleWhileRetired(ctx); err != nil {
		return nil, err
	}
	h := host.New(a.initial, o)
	a.current.Store(h)
	a.program.env = childEnv(h.DockerHost(), a.configCopy)
	a.dir, err = findSwarmDir(ctx, h)
	return a, err
}

// Serve runs the agent until ctx is done or one of its components fails, and waits for all of them. A
// signal on reload makes it read the configuration again. Call Serve once.
func (a *Agent) Serve(ctx context.Context, reload <-chan os.Signal) error {
	a.reload = reload
	if err := a.setUp(); err != nil {
		return err
	}
	defer a.host().Close()
	defer a.agents.Close()
	options := a.serverOptions()
	server, err := rpc.Listen(options)
	if err != nil {
		return fmt.Errorf("serve other agents: %w", err)
	}
	for _, name := range []string{"agent.json", "schedules.json", "notify.json", standing.RecordFile} { // no other agent is listening
		durable.RemoveUnfinished(a.path(name))
	}
	g, ctx := errgroup.WithContext(ctx)
	start := func(name string, part func(context.Context) error) {
		g.Go(func() error {
			if err := part(ctx); err != nil && !errors.Is(err, context.Canceled) {
				return fmt.Errorf("%s: %w", name, err)
			}
			return nil
		})
	}
	if page := a.listenForPage(options.Local); page != nil {
		start("serve the status page", page.Serve)
	}
	start("serve requests", server.Serve)
	start("run schedules", a.runner.Run)
	start("retry failed schedules", a.healSchedules)
	start("notify", a.notifier.run)
	start("ship the log", a.ship)
	start("list the stores", a.store.run)
	start("update the kit", a.kit.run)
	start("diagnose dockerd", a.causes.run)
	start("back up new data", a.backUpPending)
	start("back up for absent managers", a.backUpForAbsent)
	start("watch the runs of backups and restores", a.watchRuns)
	start("watch the moves of services", a.watchMoves)
	start("read the log", a.changes.run)
	start("restart dockerd", a.restartEngine)
	start("resume paused tasks", a.resumeTasks)
	start("keep dockerd stopped", a.keepHeld)
	start("unlock at start", a.unlockAtStart)
	start("exchange signers", a.syncSigners)
	start("track the CA", a.roots.run)
	start("run the autopilot", a.pilot.Run)
	start("join as a worker", a.spare.Run)
	start("watch", a.watcher.run)
	start("watch for a replacement", a.sentry.run)
	start("watch for a retirement", a.stopWhenRetired)
	start("follow the data root", a.followDataRoot)
	return ignoreRetired(g.Wait())
}

func (a *Agent) setUp() error {
	if _, err := a.host().StateDir(); err != nil {
		return err
	}
	schedules, err := schedulesOf(a.initial)
	if err != nil {
		return err
	}
	if a.client, err = a.host().Engine(); err != nil {
		return err
	}
	a.state = loadState(a.path("agent.json"), a.log)
	a.sentry = newSentry(a)
	a.roots = &roots{a: a}
	a.identity = rpc.NewIdentity(rpc.IdentityOptions{
		Dir: a.dir, Manager: a.roster.Has, Roots: a.roots.list,
		Key: func() (unlock.Key, error) {
			ctx, cancel := context.WithTimeout(context.Background(), keyTimeout)
			defer cancel()
			key, err := a.unlockKey(ctx)
			return keyring.ForDir(a.dir, key, a.config().UnlockKeyFile), err
		},
	})
	a.agents = rpc.NewClient(a.identity)
	a.store = newStoreObserver(a)
	a.causes = newObserver(a, changesInterval, topicCauses)
	a.causes.isUrgent = func() bool { return len(a.causes.last().Causes) > 0 }
	a.kit = newKitObserver(a)
	a.changes = newObserver(a, changesInterval, topicChanges)
	a.shipping.changed = make(chan struct{}, 1)
	a.notifier = newNotifier(a)
	a.watcher = newWatcher(a)
	a.setUpAutopilot()
	a.runner = schedule.NewRunner(schedule.Options{
		Node: a.name(), Store: schedule.File(a.path("schedules.json")), Job: a.job, Notice: a.onScheduleEvent,
		Failed: func(err error) { a.log.Error("the state of the schedules cannot be saved", "err", err) },
	})
	a.runner.Set(schedules)
	return nil
}

// host returns this host under the current configuration.
func (a *Agent) host() *host.Host { return a.current.Load() }

func (a *Agent) config() *config.Config { return &a.host().Config }

func (a *Agent) path(name string) string { return filepath.Join(a.initial.StateDir, name) }

// name returns the node ID, or the host name outside a swarm.
func (a *Agent) name() string {
	if id, err := a.identity.NodeID(); err == nil {
		return id
	}
	hostname, _ := os.Hostname() // empty after an error
	return hostname
}

// Newest returns the last report, or nil before the first check.
func (a *Agent) Newest() *health.Report { return a.newest.Load() }
