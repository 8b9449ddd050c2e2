package keys

import (
	"context"
	"log/slog"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/cluster/kitsync"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// RotateOptions specify where the new key is saved. One of Recipients (or the configured recipients),
// Out and ReplaceKeyFile is needed. See keyring.Rotation for the rest.
type RotateOptions struct {
	Managers   Managers
	Recipients host.Recipients
	Out        string
	// ReplaceKeyFile puts the new key into the file that contains this host's key.
	ReplaceKeyFile     bool
	AllowMissed, Again bool
	Progress           func(string)
}

// Rotate gives the swarm a new unlock key, saves it, and waits until the managers have it. If it
// returns both a result and an error, the swarm has the new key.
func Rotate(ctx context.Context, h *host.Host, o RotateOptions) (*keyring.Result, error) {
	r, err := newRotation(h, o)
	if err != nil {
		return nil, err
	}
	if config.IsInMemory(r.KeyFile) {
		if _, err := h.UnlockKey(ctx); err != nil { // it writes the file that a reboot has lost
			return nil, err
		}
	}
	all, err := o.Managers.connect(h)
	defer host.CloseManagers(all)
	if err != nil {
		return nil, err
	}
	lock, err := lockState(ctx, h)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	if err := chooseManager(ctx, h.Config, r, awaitPromotions(ctx, all)); err != nil {
		return nil, err
	}
	result, err := r.Run(ctx)
	if result == nil {
		return nil, durable.ExplainExists(r.Out, err)
	}
	if err := storeForKit(ctx, h); err != nil {
		h.Noticef("warning: the new key is not stored for the recovery kit yet: %v. Run `swarmdr backup --mode hot` soon", err)
	}
	return result, err
}

// storeForKit does not wait for the next backup, because the other managers may have no copy that outlasts a power cut.
func storeForKit(ctx context.Context, h *host.Host) error {
	if h.Config.Kit.Anchor == "" || !config.IsInMemory(h.Config.UnlockKeyFile) {
		return nil
	}
	dir, err := h.SwarmDir(ctx)
	if err != nil {
		return err
	}
	if _, err := keyring.Follow(ctx, h, dir); err != nil {
		return err
	}
	key, err := keyring.Read(h.Config.UnlockKeyFile)
	if err == nil {
		_, err = kitsync.Sync(ctx, h, kitsync.Options{Key: key})
	}
	return err
}

// newRotation does all checks that need no swarm.
func newRotation(h *host.Host, o RotateOptions) (*keyring.Rotation, error) {
	r := &keyring.Rotation{StateDir: h.Config.StateDir, Out: o.Out, AllowMissed: o.AllowMissed, Again: o.Again, Progress: o.Progress}
	var err error
	if r.Recipients, err = o.Recipients.Read(h.Config); err != nil {
		return nil, err
	}
	if len(r.Recipients) > 0 {
		if err := unlock.CheckRecipients(r.Recipients); err != nil {
			return nil, host.UsageError{Err: err}
		}
	}
	if o.ReplaceKeyFile {
		if r.KeyFile = h.UnlockKeyFile(); r.KeyFile == "" || config.IsCredential(r.KeyFile) {
			return nil, host.Usagef("--replace-key-file: neither --unlock-key-file nor unlock_key_file names a file that can be replaced")
		}
	}
	if len(r.Recipients) == 0 && r.Out == "" && r.KeyFile == "" {
		return nil, host.Usagef("the new key would not be saved anywhere. Configure recipients, or use --out or --replace-key-file")
	}
	return r, nil
}

// chooseManager chooses the manager to ask, and finds the node keys on this machine.
func chooseManager(ctx context.Context, cfg config.Config, r *keyring.Rotation, all []managerStatus) error {
	r.Dirs = map[string]string{}
	inactive := map[string]bool{}
	for _, m := range all {
		inactive[m.Name] = !m.isActive() && m.Name != ""
		if !m.isActive() {
			continue
		}
		if r.Swarm == nil {
			r.Swarm = &correctedSwarm{Client: m.Client, self: m.NodeID, inactive: inactive, probe: m.Name == ""}
		}
		if dir := m.localSwarmDir(cfg); dir != "" {
			r.Dirs[m.NodeID] = dir
		}
	}
	if r.Swarm != nil {
		return nil
	}
	if all[0].err != nil {
		return all[0].err
	}
	_, err := all[0].Client.Cluster(ctx)
	return err
}

// correctedSwarm corrects the leader's list of managers, which shows dead managers as reachable for
// some seconds. It marks a manager unreachable if its API does not answer. On a manager it also probes
// the others' ports.
type correctedSwarm struct {
	*engine.Client
	self     string
	inactive map[string]bool
	probe    bool
}

func (a *correctedSwarm) Quorum(ctx context.Context) (quorum.View, error) {
	view, err := a.Client.Quorum(ctx)
	if err != nil {
		return view, err
	}
	if a.probe && a.IsLocal() {
		view = probe.CorrectView(ctx, view, a.self)
	}
	for i := range view.Voters {
		if v := &view.Voters[i]; a.inactive[v.Hostname] || a.inactive[v.ID] {
			slog.Info("the node is not an active manager", "manager", v.Hostname)
			v.Reach = quorum.Unreachable
		}
	}
	return view, nil
}
