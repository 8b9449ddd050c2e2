// Package setup sets up a manager: it writes the configuration and the files that it names,
// starts the agent, and makes the first backup. A worker gets only what the backups of its volumes need.
//
// The first manager records a claim in the swarm, and only that manager creates a recovery kit.
// The others fetch their settings from an agent that runs, so that all encrypt to the same
// recipients. Every step can run twice, so an interrupted [Run] can be repeated.
package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/kitsync"
	"github.com/swarmdr/swarmdr/internal/cluster/retentions"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Options define a setup. Progress and Warn are required.
type Options struct {
	Answers Answers
	// Ask, if set, completes the answers on the first manager. localStore is the URL of the
	// default store.
	Ask func(ctx context.Context, m Manager, localStore string, a *Answers) error
	// Offer, if set, asks for Answers.Volumes if the swarm has no policy yet. It may return "".
	Offer func(ctx context.Context) (string, error)
	// Checks validate the new configuration.
	Checks []config.Check
	// WarningChecks are checks that add warnings about the new configuration once its files are written.
	WarningChecks []config.Check
	// NewKit applies if this run creates a recovery kit.
	NewKit NewKit
	// Kit, if set, supplies the settings of a new manager, and makes its signer trusted.
	Kit *host.Kit
	// Node, if set, has the settings of the node that this host replaces. Its own configuration takes precedence,
	// but its bind paths are extended, unless they are an empty list.
	Node *volumes.NodeSettings
	// Cron, if set, makes a manager without an agent use cron, as its predecessor did.
	Cron *CronHandover
	// ManagerFlags are the given flags that a worker refuses.
	ManagerFlags []string
	// SettingsWait is how long to wait for the agent of the first manager.
	SettingsWait time.Duration
	// NoAgent leaves systemd alone. DryRun changes nothing, and lists the files.
	NoAgent, DryRun bool
	// Progress receives each finished step. An empty label continues the previous step.
	Progress func(label, text string)
	// Warn receives each of Result.Warnings as it arises.
	Warn func(text string)
}

// dockerEngine is this manager's dockerd.
type dockerEngine interface {
	lease.Store
	Status(ctx context.Context) (engine.Status, error)
	Managers(ctx context.Context) ([]engine.Node, error)
	UnlockKey(ctx context.Context) (string, error)
}

// remoteAgents are the agents of the other managers.
type remoteAgents interface {
	Settings(ctx context.Context, p rpc.Peer) (*rpc.Settings, error)
	ExchangeSigners(ctx context.Context, p rpc.Peer, own string) (string, error)
	Close()
}

// localAgent is the agent of this manager.
type localAgent interface {
	Backup(ctx context.Context, r rpc.BackupRequest, onStep func(rpc.Step)) (rpc.BackupResult, error)
	Report(ctx context.Context) (health.Report, error)
	Close()
}

// system contains the dependencies of a run, apart from files and stores.
type system struct {
	engine  dockerEngine
	systemd systemd
	// findAgents also returns all managers, sorted by host name.
	findAgents          func(context.Context, unlock.Key) (remoteAgents, []rpc.Peer, error)
	openSocket          func(path string) localAgent
	backUpDirectly      func(context.Context) error
	preflight           func(context.Context, engine.Status) error
	data                dataHost
	checkNodes          health.NodeChecker
	syncKit, inspectKit func(context.Context, *host.Host, kitsync.Options) (*kitsync.State, error)
}

// run is one setup. Its steps fill in the fields from top to bottom.
type run struct {
	Options
	system
	host     *host.Host // under the configuration from before the run
	manager  Manager
	node     engine.Status
	expected host.ClusterRecord
	agents   remoteAgents // nil if agents do not listen
	others   []rpc.Peer
	kit      *newKit // nil unless this run creates a kit
	plan     *Plan
	restic   restic.Program        // zero unless this node needs one
	shared   []workload.SharedData // what the tasks on this node have on shares
	reviewed bool                  // the configuration's warnings were reported
	// cronComments counts the inherited lines that the new cron file has only as comments.
	cronComments int
	result       Result
}

// Run sets up the node that at names. It takes no Host, because the configuration file
// may not exist yet. The stores and the source of the unlock key come from o.Answers, and not
// from at.
func Run(ctx context.Context, at host.Options, o Options) (*Result, error) {
	r, err := newRun(at, o)
	if err != nil {
		return nil, err
	}
	defer r.host.Close()
	var result *Result
	if r.system, err = systemOf(r.host); err == nil {
		result, err = r.execute(ctx)
	}
	if err != nil && !r.reviewed { // a questionable setting may be the cause
		for _, p := range config.Warnings(r.manager.ConfigPath, r.manager.Config, r.WarningChecks...) {
			r.warnf("%s", p)
		}
	}
	return result, err
}

func newRun(at host.Options, o Options) (r *run, err error) {
	r = &run{Options: o}
	m := &r.manager
	if m.ConfigPath, err = filepath.Abs(at.ConfigPath()); err != nil {
		return nil, err
	}
	if m.Config, err = textfile.Read(m.ConfigPath); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	cfg, err := config.Parse(m.ConfigPath, m.Config)
	if err != nil {
		return nil, host.UsageError{Err: err}
	}
	at.KeyFile = ""
	at.KeyCommand = ""
	at.Stores = nil
	at.Bucket = config.Store{}
	r.host = host.New(cfg, at)
	if r.host.HasAgentSocket() {
		r.Cron = nil
	}
	if keepsCron := !m.IsNew() && r.host.Crontab() != nil; keepsCron || r.Cron != nil {
		r.NoAgent = true
	}
	if r.host.DockerHost() != cfg.Host {
		r.Answers.Host = r.host.DockerHost()
	}
	if o.Node != nil && len(r.Answers.BindPaths) == 0 {
		own := cfg.Volumes.BindPaths
		inherited := slices.DeleteFunc(slices.Clone(o.Node.BindPaths), func(path string) bool { return slices.Contains(own, path) })
		if len(inherited) > 0 && (len(own) > 0 || !m.Has("volumes.bind_paths")) {
			r.Answers.BindPaths = slices.Concat(own, inherited)
		}
	}
	m.TaskBinds = o.Node != nil && o.Node.TaskBinds
	if !o.DryRun {
		if r.result.Changed, err = r.host.ReplaceRevokedSigner(); err != nil {
			return nil, err
		}
	}
	m.Signers, err = r.host.SavedSigners()
	return r, err
}

func systemOf(h *host.Host) (system, error) {
	client, err := h.Engine()
	return system{
		engine:     client,
		syncKit:    kitsync.Sync,
		inspectKit: kitsync.Inspect,
		preflight:  h.Preflight,
		systemd:    systemd{root: "/", systemctl: systemctl},
		findAgents: func(ctx context.Context, key unlock.Key) (remoteAgents, []rpc.Peer, error) {
			a, err := backup.FindAgents(ctx, h, func() (unlock.Key, error) { return key, nil })
			if err != nil {
				return nil, nil, err
			}
			return a.Client, a.Peers, nil
		},
		data:       localData{client, node.Node{Host: h, Engine: client}},
		checkNodes: volumebackup.CheckNodes,
		openSocket: func(path string) localAgent { return rpc.OpenSocket(path) },
		backUpDirectly: func(ctx context.Context) error {
			configured, err := host.Open(h.Options())
			if err != nil {
				return err
			}
			defer configured.Close()
			_, err = backup.Run(ctx, configured, backup.Options{Mode: snapshot.Hot, LockWait: time.Minute})
			return err
		},
	}, err
}

func (r *run) execute(ctx context.Context) (*Result, error) {
	defer func() {
		if r.agents != nil {
			r.agents.Close()
		}
	}()
	r.manager.Root = r.systemd.root
	steps := []func(context.Context) error{r.findEngine, r.checkCluster, r.checkSystemd, r.checkRestart, r.findSettings, r.findData, r.chooseShape, r.makeKit, r.makePlan, r.checkKeySource, r.tryStores}
	// findEngine reports why there is no status.
	if st, err := r.engine.Status(ctx); err == nil && st.State == engine.StateActive && !st.ControlAvailable {
		r.node, r.manager.IsWorker, steps = st, true, r.workerSteps()
	} else if r.DryRun {
		steps = append(steps, r.previewFiles, r.reviewConfig)
	} else {
		// The claim, the signers and the owner of a new directory store can change the plan. The policy comes before the
		// configuration, with which this is no longer the first setup.
		steps = append(steps, r.claimFirst, r.exchangeSigners, r.makePlan, r.acceptCluster, r.setPolicy, r.writeFiles, r.takeKeysAlong, r.reviewConfig, r.recordCluster, r.publishRetention, r.updateKit, r.startAgent, r.exchangeLateSigners, r.backUp, r.removeKeysFromDisk, r.findWorkers, r.inspectCron, r.finish)
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	return &r.result, nil
}

// publishRetention only warns, because each backup tries again.
func (r *run) publishRetention(ctx context.Context) error {
	if err := retentions.Publish(ctx, r.engine, r.plan.Config); err != nil {
		r.warnf("%v", err)
	}
	return nil
}

func (r *run) progressf(label, format string, args ...any) {
	r.Progress(label, fmt.Sprintf(format, args...))
}

func (r *run) warnf(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.result.Warnings = append(r.result.Warnings, text)
	r.Warn(text)
}
