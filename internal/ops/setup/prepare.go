package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// This file has the steps that change nothing on the manager.

const settingsInterval = time.Second

// findEngine also fetches the unlock key, which this manager needs to use its
// certificate with other agents.
func (r *run) findEngine(ctx context.Context) error {
	key, err := r.engine.UnlockKey(ctx)
	if dir := r.host.LostSwarmDir(); dir != "" && errors.Is(err, engine.ErrNotManager) { // Docker's text advises docker swarm init
		return fmt.Errorf("%w: its files in %s are gone", engine.ErrNotManager, dir)
	}
	if err != nil {
		return err
	}
	autolock := "off"
	if key != "" {
		autolock = "on"
		if r.manager.UnlockKey, err = unlock.ParseKey(key); err != nil {
			return err
		}
	}
	if r.node, err = r.engine.Status(ctx); err != nil {
		return err
	}
	r.progressf("Engine", "%s is a manager, Docker %s, autolock %s", r.node.Hostname, r.node.Version, autolock)
	if r.host.Config.Agent.Listen == "" {
		return nil
	}
	agents, managers, err := r.findAgents(ctx, r.manager.UnlockKey)
	if err != nil {
		return err
	}
	r.others = slices.DeleteFunc(managers, r.isThisHost)
	r.agents = &retryingAgents{agents, time.Now().Add(min(r.SettingsWait, refusalTimeout)), func(p rpc.Peer) {
		r.progressf("Waiting", "the agent on %s does not accept this manager yet", p.Hostname)
	}}
	return nil
}

// isThisHost also matches the old node of a host that has joined again.
func (r *run) isThisHost(p rpc.Peer) bool {
	addr, _, _ := net.SplitHostPort(p.Addr)
	self := quorum.NodeEntry{ID: r.node.NodeID, Hostname: r.node.Hostname, Host: r.node.NodeAddr, Ready: true}
	return p.NodeID == self.ID || self.Succeeds(quorum.NodeEntry{ID: p.NodeID, Hostname: p.Hostname, Host: addr})
}

// findSettings fetches another manager's settings. On the first manager it asks the
// user.
func (r *run) findSettings(ctx context.Context) error {
	if !r.manager.IsNew() {
		r.progressf("Settings", "kept from %s", r.manager.ConfigPath)
	}
	switch {
	case r.Kit != nil:
		return r.useKit()
	case !r.manager.IsNew():
		r.adoptKit(ctx)
		return nil
	case r.Cron != nil && r.Cron.Settings != nil:
		r.manager.Shared = r.Cron.Settings
		return nil
	}
	failed := r.fetchSettings(ctx)
	if r.manager.Shared != nil {
		return nil
	}
	r.findKit(ctx)
	if r.Kit != nil {
		return r.useKit()
	}
	first, err := readClaim(ctx, r.engine)
	switch {
	case err != nil:
		return err
	case r.recovered() && len(r.Answers.Stores) == 0 && !r.manager.Has("stores"):
		return ErrRecovered
	case r.recovered():
		r.warnf("the signers of the lost managers are unknown, so their snapshots are not trusted. Add the signers to trusted_signers, or use --kit")
	case len(r.Answers.Recipients) > 0:
	case first.NodeID != "" && first.NodeID != r.node.NodeID:
		return r.awaitSettings(ctx, first)
	case slices.ContainsFunc(failed, func(err error) bool { return !errors.Is(err, rpc.ErrNoAgent) }):
		return fmt.Errorf("%w:\n%v", ErrNoSettings, errors.Join(failed...))
	}
	if r.Ask == nil {
		return nil
	}
	return r.Ask(ctx, r.manager, r.host.Config.Stores[0].URL, &r.Answers)
}

// fetchSettings uses the first agent that shares its settings. It returns the errors of
// the agents tried before.
func (r *run) fetchSettings(ctx context.Context) (failed []error) {
	for _, p := range r.others {
		settings, err := r.agents.Settings(ctx, p)
		if err == nil {
			r.manager.Shared = settings
			r.result.SettingsFrom = p.Hostname
			r.progressf("Settings", "copied from the agent on %s", p.Hostname)
			break
		}
		failed = append(failed, err)
	}
	return failed
}

func (r *run) awaitSettings(ctx context.Context, first claim) error {
	r.progressf("Settings", "%s was set up first: waiting for its agent", first.Hostname)
	if r.NoAgent {
		r.progressf("", "if it has none, press Ctrl-C, copy the recovery kit here, and run `%s`", health.CronSetup)
	}
	deadline := time.Now().Add(r.SettingsWait)
	return await.Until(ctx, settingsInterval, func() (bool, error) {
		failed := r.fetchSettings(ctx)
		switch {
		case r.manager.Shared != nil:
			return true, nil
		case !slices.ContainsFunc(r.others, func(p rpc.Peer) bool { return p.NodeID == first.NodeID }):
			return false, fmt.Errorf("%w: %s is no longer a manager", ErrNoSettings, first.Hostname)
		case time.Now().After(deadline):
			return false, fmt.Errorf("%w:\n%v", ErrNoSettings, errors.Join(failed...))
		}
		return false, nil
	})
}

// recovered reports whether the swarm was recovered on this host from a snapshot. The swarm's claim
// then belongs to a manager whose settings are lost.
func (r *run) recovered() bool { return !r.recoveredAt().IsZero() }

// recoveredAt returns when that recovery finished, or the zero time.
func (r *run) recoveredAt() time.Time {
	j, err := recovery.OpenJournal(r.host.Config.StateDir)
	if err != nil || j.Undo != nil || j.Plan.Evidence.Snapshot == nil || j.Plan.Evidence.Contents.ClusterID != r.node.ClusterID {
		return time.Time{}
	}
	return j.Recovered()
}

func (r *run) isFirst() bool { return r.manager.IsNew() && r.manager.Shared == nil }

func (r *run) makePlan(ctx context.Context) (err error) {
	if r.isFirst() && !r.manager.IsWorker && len(r.Answers.Stores) == 0 && !r.manager.Has("stores") {
		return host.Usagef("the first manager needs a store for the backups. Use --store s3://BUCKET/PREFIX or --store file:///DIRECTORY")
	}
	r.plan, err = NewPlan(r.manager, r.Answers, r.Checks...)
	if err == nil && r.kit != nil {
		err = r.addKit()
	}
	if err == nil && !r.NoAgent {
		err = errors.Join(r.systemd.addUnits(r.plan, r.manager.ConfigPath), checkShellVariables(r.plan.Config))
		r.plan.Files = append(r.plan.Files, r.systemd.dataRootFiles(r.node.DataRoot, r.host.EngineSettings(ctx).DataRoot)...)
	}
	if err != nil {
		return host.UsageError{Err: err}
	}
	r.warnOfDroppedPaths()
	if r.NoAgent && !r.manager.IsWorker && !r.host.HasAgentSocket() {
		r.plan.Files = append(r.plan.Files, r.cronFiles()...)
	}
	if slices.Contains(r.Answers.Schedules, "drill") && r.plan.Config.Drill.IdentityFile == "" {
		return host.Usagef("the drill schedule needs an identity on this manager. Set drill.identity_file in %s first", r.manager.ConfigPath)
	}
	return checkCrontab(r.host.Crontab(), r.Answers.Schedules)
}

// checkShellVariables refuses a bucket that works in this shell but would not work for the agent.
func checkShellVariables(cfg config.Config) error {
	for _, s := range cfg.Stores {
		switch {
		case s.IsBucket() && s.CredentialsFile == "" && os.Getenv("AWS_ACCESS_KEY_ID") != "":
			return errors.New("the agent does not inherit AWS_ACCESS_KEY_ID from this shell. Use --credentials-file")
		case strings.HasPrefix(config.CleanURL(s.URL), "s3:") && s.Endpoint == "" && os.Getenv("AWS_ENDPOINT_URL")+os.Getenv("AWS_ENDPOINT_URL_S3") != "":
			return errors.New("the agent does not inherit AWS_ENDPOINT_URL from this shell. Use --endpoint")
		}
	}
	return nil
}

// checkKeySource refuses a command that prints the wrong key, and a file that contains anything but a
// key. A systemd credential exists only once the agent runs.
func (r *run) checkKeySource(ctx context.Context) error {
	cfg := r.plan.Config
	want := r.manager.UnlockKey
	if config.IsCredential(cfg.UnlockKeyFile) || config.IsInMemory(cfg.UnlockKeyFile) {
		return nil
	}
	key, err := r.host.WithConfig(cfg).UnlockKey(ctx)
	switch {
	case cfg.UnlockKeyFile != "" && errors.Is(err, fs.ErrNotExist) && !want.IsZero():
		return nil
	case err == nil && len(cfg.UnlockKeyCommand) > 0 && !want.IsZero() && !key.Equal(want):
		return fmt.Errorf("the unlock key command does not print the swarm's current key: %w", unlock.ErrWrongKey)
	}
	return err
}

func (r *run) checkSystemd(context.Context) error {
	if r.NoAgent {
		return nil
	}
	return r.systemd.check()
}

// checkRestart rejects a mistake in swarmdr's own configuration. For a problem in dockerd's
// configuration it only warns, because such a manager needs its backups most.
func (r *run) checkRestart(ctx context.Context) error {
	err := r.preflight(ctx, r.node)
	if errors.Is(err, dockerd.ErrBadCommand) {
		return err
	}
	if err != nil {
		r.warnf("%v. Until then, swarmdr does not stop dockerd on %s", err, r.node.Hostname)
	}
	return nil
}

// tryStores runs the checks of `store check`. A dry run only checks the URLs, and so does a run that
// changes no file.
func (r *run) tryStores(ctx context.Context) error {
	changes := slices.ContainsFunc(r.plan.Files, func(f File) bool { return !f.IsCurrent() })
	stores, err := r.plan.stores()
	if err != nil {
		return err
	}
	for _, c := range stores {
		store, err := host.OpenStore(c)
		if err == nil && changes && !r.DryRun {
			err = r.tryStore(ctx, store)
		}
		if err == nil && !r.DryRun { // restic may have changed, even if no file does
			r.checkDeletion(ctx, store)
			err = r.tryRestic(ctx, store)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *run) tryStore(ctx context.Context, store snapshot.Store) error {
	if r.manager.IsWorker {
		return r.tryPrefix(ctx, store)
	}
	report := store.(snapshot.Checker).Check(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for _, a := range report {
		if a.Verdict == snapshot.CheckFail {
			return &StoreError{store.URL(), a}
		}
	}
	r.progressf("Store", "%s works", store.URL())
	for _, note := range storeNotes(report) {
		r.warnf("%s", note)
	}
	return nil
}

// storeNotes returns each warning once.
func storeNotes(report snapshot.Report) (notes []string) {
	for _, a := range report {
		note := a.Seen + ": " + a.Do
		if a.Workaround != "" {
			note = a.Seen + ". No action is needed: " + a.Workaround
		}
		if a.Verdict == snapshot.CheckWarn && !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	return notes
}

// previewFiles lists the files of a dry run.
func (r *run) previewFiles(context.Context) error {
	for _, f := range r.plan.Files {
		preview, err := f.Preview()
		if err != nil {
			return err
		}
		if r.kit != nil && !r.kit.exists { // the key will be discarded, so it must not be used
			preview = strings.ReplaceAll(preview, r.kit.Verifier(), "(from the new kit)")
			if r.kit.hasIdentity {
				preview = strings.ReplaceAll(preview, r.Answers.Recipients[0], "(from the new kit)")
			}
		}
		r.result.add(f, preview)
	}
	return nil
}
