package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/configcheck"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// The steps of setup that change nothing.

// errNoSettings keeps a second manager from making a second identity.
var errNoSettings = errors.New("another manager is set up already, and its settings cannot be fetched")

func (r *setupRun) readConfig() (err error) {
	m := &r.manager
	if m.ConfigPath, err = filepath.Abs(r.o.ConfigPath()); err != nil {
		return err
	}
	if m.Config, err = textfile.Read(m.ConfigPath); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read configuration: %w", err)
	}
	if r.before, err = config.Parse(m.ConfigPath, m.Config); err != nil {
		return host.UsageError{Err: err}
	}
	if host := r.o.Resolve(r.before); host != r.before.Host {
		r.answers.Host = host
	}
	m.Signers, err = host.TrustedSigners(r.before)
	return err
}

// findEngine also fetches the unlock key, which this manager needs to use its
// certificate with other agents.
func (r *setupRun) findEngine(ctx context.Context) (err error) {
	if r.manager.UnlockKey, err = (engine.Daemon{Client: r.client}).UnlockKey(ctx); err != nil {
		return err
	}
	if r.node, err = r.client.Status(ctx); err != nil {
		return err
	}
	autolock := "on"
	if r.manager.UnlockKey.IsZero() {
		autolock = "off"
	}
	r.print("Engine", "%s is a manager, Docker %s, autolock %s", r.node.Hostname, r.node.Version, autolock)
	if r.before.Agent.Listen == "" {
		return nil
	}
	r.agents, err = newAgents(ctx, r.before, r.client, func() (unlock.Key, error) { return r.manager.UnlockKey, nil })
	return err
}

// otherAgents returns the other managers' agents, sorted by host name.
func (r *setupRun) otherAgents() (others []rpc.Peer) {
	if r.agents == nil {
		return nil
	}
	for id, p := range r.agents.peers {
		if id != r.node.NodeID {
			others = append(others, p)
		}
	}
	slices.SortFunc(others, func(a, b rpc.Peer) int { return strings.Compare(a.Hostname, b.Hostname) })
	return others
}

// findSettings fetches another manager's settings. On the first manager it asks the
// user.
func (r *setupRun) findSettings(ctx context.Context) error {
	if !r.manager.IsNew() {
		r.print("Settings", "kept from %s", r.manager.ConfigPath)
		return nil
	}
	failed := r.fetchSettings(ctx)
	if r.manager.Shared != nil {
		return nil
	}
	first, err := setup.ReadFirst(ctx, r.client)
	switch {
	case err != nil:
		return err
	case len(r.answers.Recipients) > 0:
	case first.NodeID != "" && first.NodeID != r.node.NodeID:
		return r.awaitSettings(ctx, first)
	case slices.ContainsFunc(failed, func(err error) bool { return !errors.Is(err, rpc.ErrNoAgent) }):
		return fmt.Errorf("%w:\n%v", errNoSettings, errors.Join(failed...))
	}
	return r.askQuestions(ctx)
}

// fetchSettings uses the first agent that shares its settings. It returns the errors of
// the agents tried before.
func (r *setupRun) fetchSettings(ctx context.Context) (failed []error) {
	for _, p := range r.otherAgents() {
		settings, err := r.agents.client.Settings(ctx, p)
		if err == nil {
			r.manager.Shared, r.result.SettingsFrom = settings, p.Hostname
			r.print("Settings", "taken from the agent of %s", p.Hostname)
			break
		}
		failed = append(failed, err)
	}
	return failed
}

func (r *setupRun) awaitSettings(ctx context.Context, first setup.First) error {
	r.print("Settings", "%s was set up first: waiting for its agent", first.Hostname)
	for end := time.Now().Add(r.o.wait); ; {
		failed := r.fetchSettings(ctx)
		switch {
		case r.manager.Shared != nil:
			return nil
		case len(failed) == 0:
			return fmt.Errorf("%w: %s is no manager now", errNoSettings, first.Hostname)
		case time.Now().After(end):
			return fmt.Errorf("%w:\n%v", errNoSettings, errors.Join(failed...))
		}
		if await.Sleep(ctx, time.Second) != nil {
			return ctx.Err()
		}
	}
}

func (r *setupRun) isFirst() bool { return r.manager.IsNew() && r.manager.Shared == nil }

// makeIdentity creates an identity in memory if no recipient is set.
func (r *setupRun) makeIdentity(context.Context) error {
	if !r.isFirst() || len(r.answers.Recipients) > 0 {
		return nil
	}
	path, err := r.o.identityPath()
	if err != nil {
		return err
	}
	file, recipient, err := setup.IdentityFile(path)
	r.identity, r.answers.Recipients = &file, []string{recipient}
	return err
}

func (r *setupRun) makePlan(context.Context) (err error) {
	if r.isFirst() && len(r.answers.Stores) == 0 && !r.manager.Has("stores") {
		return usagef("this is the first manager: say where the backups go, with --store s3://BUCKET/PREFIX or --store file:///DIRECTORY")
	}
	r.plan, err = setup.NewPlan(r.manager, r.answers, configcheck.Schedules, checkRuns, configcheck.Keys, configcheck.Notify)
	if err == nil && !r.o.noAgent {
		err = errors.Join(r.plan.AddUnits(r.manager.ConfigPath, r.node.DataRoot), checkShellVariables(r.plan.Config))
	}
	if err != nil {
		return host.UsageError{Err: err}
	}
	if slices.Contains(r.o.schedules, "drill") && r.plan.Config.Drill.IdentityFile == "" {
		return usagef("the schedule drill needs an identity on this manager: set drill.identity_file in %s first", r.manager.ConfigPath)
	}
	if r.identity != nil {
		r.plan.Files = slices.Insert(r.plan.Files, 0, *r.identity)
	}
	return nil
}

// checkShellVariables refuses a bucket that works in this shell and would not for the agent.
func checkShellVariables(cfg config.Config) error {
	for _, s := range cfg.Stores {
		switch {
		case setup.IsBucket(s.URL) && s.CredentialsFile == "" && os.Getenv("AWS_ACCESS_KEY_ID") != "":
			return errors.New("the agent will not see AWS_ACCESS_KEY_ID of this shell: give --credentials-file")
		case strings.HasPrefix(s.URL, "s3:") && s.Endpoint == "" && os.Getenv("AWS_ENDPOINT_URL")+os.Getenv("AWS_ENDPOINT_URL_S3") != "":
			return errors.New("the agent will not see AWS_ENDPOINT_URL of this shell: give --endpoint")
		}
	}
	return nil
}

// checkKeySource refuses a command that prints the wrong key, and a file that holds
// anything but a key. A systemd credential exists only once the agent runs.
func (r *setupRun) checkKeySource(ctx context.Context) error {
	cfg, want := r.plan.Config, r.manager.UnlockKey
	if config.IsCredential(cfg.UnlockKeyFile) {
		return nil
	}
	key, err := (&host.UnlockKey{}).Read(ctx, cfg)
	switch {
	case cfg.UnlockKeyFile != "" && errors.Is(err, fs.ErrNotExist) && !want.IsZero():
		return nil
	case err == nil && len(cfg.UnlockKeyCommand) > 0 && !want.IsZero() && !key.Equal(want):
		return fmt.Errorf("the unlock key command prints another key than the swarm has: %w", unlock.ErrWrongKey)
	}
	return err
}
