package cli

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// setupRun is one run of setup. Its steps fill in the fields from top to bottom.
type setupRun struct {
	o        *setupOptions
	s        *terminal.Streams
	answers  setup.Answers
	manager  setup.Manager
	before   config.Config
	client   *engine.Client
	node     engine.Status
	agents   *agents     // nil if agents do not listen
	identity *setup.File // nil unless this run makes one
	plan     *setup.Plan
	result   setupResult
}

func runSetup(ctx context.Context, s *terminal.Streams, o *setupOptions) (err error) {
	r := &setupRun{o: o, s: s}
	if r.answers, err = o.answers(); err != nil {
		return err
	}
	if err := r.readConfig(); err != nil {
		return err
	}
	if r.client, err = engine.Connect(o.Resolve(r.before), engine.Options{}); err != nil {
		return err
	}
	defer r.close()
	err = runSetupSteps(ctx, r.findEngine, r.checkSystemd, r.findSettings, r.makeIdentity, r.makePlan, r.checkKeySource, r.tryStores)
	if err != nil {
		return err
	}
	if o.dryRun {
		return r.printFiles()
	}
	if err := runSetupSteps(ctx, r.claimFirst, r.exchangeSigners, r.makePlan, r.writeFiles, r.startAgent, r.backUp); err != nil {
		return err
	}
	return r.printResult()
}

func runSetupSteps(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r *setupRun) close() {
	r.client.Close()
	if r.agents != nil {
		r.agents.Close()
	}
}

func (r *setupRun) checkSystemd(context.Context) error {
	if r.o.noAgent {
		return nil
	}
	return setup.CheckSystemd()
}

// tryStores does what `store check` does. A dry run only checks the URLs, and so does a
// run that changes no file.
func (r *setupRun) tryStores(ctx context.Context) error {
	changes := slices.ContainsFunc(r.plan.Files, func(f setup.File) bool { return !f.IsCurrent() })
	return r.plan.WithStores(func(stores []config.Store) error {
		for _, c := range stores {
			store, err := host.OpenStore(c)
			if err == nil && changes && !r.o.dryRun {
				err = r.tryStore(ctx, store)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func (r *setupRun) tryStore(ctx context.Context, store snapshot.Store) error {
	report := store.(snapshot.Checker).Check(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for _, a := range report {
		if a.Verdict == snapshot.CheckFail {
			return hinted{fmt.Errorf("%w: %s: %s: %s", snapshot.ErrStore, store.URL(), a.Name, a.Seen), a.Do}
		}
	}
	r.print("Store", "%s works", store.URL())
	for _, a := range report {
		if a.Verdict == snapshot.CheckWarn {
			r.warn("%s: %s", a.Seen, a.Do)
		}
	}
	return nil
}

// claimFirst drops the new identity if another manager was faster, and takes that one's
// settings.
func (r *setupRun) claimFirst(ctx context.Context) error {
	if !r.isFirst() {
		return nil
	}
	first, err := setup.ClaimFirst(ctx, r.client, setup.First{NodeID: r.node.NodeID, Hostname: r.node.Hostname})
	if err != nil || first.NodeID == r.node.NodeID || r.identity == nil {
		return err
	}
	r.identity, r.answers.Recipients = nil, nil
	return r.awaitSettings(ctx, first)
}

// exchangeSigners comes before the first backup, so that the others trust it at once.
func (r *setupRun) exchangeSigners(ctx context.Context) error {
	own, err := host.OwnSigner(r.plan.Config)
	if err != nil || !r.plan.Config.TrustManagers {
		return err
	}
	r.manager.Signers = append(r.manager.Signers, own)
	for _, p := range r.otherAgents() {
		signer, err := r.agents.client.ExchangeSigners(ctx, p, own)
		if err != nil {
			slog.Info("the agents will exchange their signers later", "err", err)
			r.result.WithoutAgent = append(r.result.WithoutAgent, p.Hostname)
			continue
		}
		r.manager.Signers = append(r.manager.Signers, signer)
	}
	return ctx.Err()
}

func (r *setupRun) writeFiles(context.Context) error {
	for _, f := range r.plan.Files {
		if !r.result.add(f, "") {
			continue
		}
		kept, err := f.Write()
		if err != nil {
			return err
		}
		r.print("Wrote", "%s%s", f.Path, purposeOf(f.Kind))
		if kept != "" {
			r.print("", "the old one is now %s", kept)
		}
	}
	return nil
}

func (r *setupRun) startAgent(ctx context.Context) error {
	if r.o.noAgent {
		r.print("Agent", "left to you: the schedules run once `swarmdr agent` does")
		return nil
	}
	cfg := r.plan.Config
	wanted, err := textfile.Read(r.manager.ConfigPath)
	if err != nil {
		return err
	}
	accepted, _ := textfile.Read(filepath.Join(cfg.StateDir, agent.ConfigCopy)) // missing before its first start
	started, err := setup.StartAgent(ctx, cfg, r.result.Changed || !bytes.Equal(accepted, wanted))
	if err != nil {
		return err
	}
	r.result.Changed = r.result.Changed || started
	r.print("Agent", "runs, also after a reboot; schedules: %s", strings.Join(scheduleNames(cfg), ", "))
	if cfg.Agent.HTTP != "" {
		r.print("Page", "http://%s/", cfg.Agent.HTTP)
	}
	return nil
}

// backUp makes a backup unless this manager has one and nothing has changed.
func (r *setupRun) backUp(ctx context.Context) error {
	if err := r.findSnapshot(ctx); err != nil {
		return err
	}
	if r.result.Snapshot != "" && !r.result.Changed {
		r.print("Backup", "the last one is %s old", age(r.result.Snapshot.Time()))
		return nil
	}
	backUp := r.backUpByAgent
	if r.o.noAgent {
		backUp = r.backUpDirectly
	}
	if err := backUp(ctx); err != nil {
		return err
	}
	r.result.Changed = true
	r.print("Backup", "made, proven and read back")
	return r.findSnapshot(ctx)
}

func (r *setupRun) findSnapshot(ctx context.Context) error {
	store, err := (&host.Stores{}).Open(r.plan.Config)
	if err != nil {
		return err
	}
	names, err := snapshot.List(ctx, store, r.node.ClusterID+"/"+r.node.NodeID+"/")
	if len(names) > 0 {
		r.result.Snapshot = slices.Max(names)
	}
	return err
}

// backUpByAgent also proves that key and stores work in the agent's sandbox.
func (r *setupRun) backUpByAgent(ctx context.Context) error {
	socket := rpc.OpenSocket(r.plan.Config.Agent.Socket)
	defer socket.Close()
	if _, err := socket.Backup(ctx, rpc.BackupRequest{Mode: string(snapshot.Hot)}, nil); err != nil {
		return hinted{err, "the agent runs, and sees neither /root nor the variables of this shell: correct the cause, and run `swarmdr setup` again"}
	}
	// Until the agent has listed the store again, it would warn that there is no backup.
	ctx, cancel := context.WithTimeout(ctx, health.RefreshTimeout)
	defer cancel()
	_ = await.Done(ctx, func() (bool, error) {
		report, err := socket.Report(ctx)
		return len(report.Snapshots) > 0, err
	})
	return nil
}

func (r *setupRun) backUpDirectly(ctx context.Context) error {
	b := &backupOptions{configOptions: r.o.configOptions, dockerHostOptions: r.o.dockerHostOptions, mode: string(snapshot.Hot)}
	b.lockOptions.wait = time.Minute
	return runBackup(ctx, r.s.Quiet(), b)
}
