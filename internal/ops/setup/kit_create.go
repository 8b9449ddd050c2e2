package setup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/kitsync"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// reloadTimeout is how long the agent may take to accept a configuration.
const reloadTimeout = 10 * time.Second

// Errors of CreateKit.
var (
	ErrNotSetUp = errors.New("this manager has no recipients in its configuration")
	ErrHasKit   = errors.New("the swarm already has a recovery kit")
	// ErrNeedsIdentity applies only to a new anchor, because the only identity is usually lost with the old kit.
	ErrNeedsIdentity = errors.New("the new recovery kit would have no identity, so it could not decrypt any backup")
)

// KitOptions define a kit for a manager that is set up. Progress and Warn are as in Options.
type KitOptions struct {
	NewKit
	// Old, if set, is reissued with the current stores.
	Old *kit.Kit
	// Identities name the identity to put into the kit. WithoutIdentity confirms that the operator keeps it elsewhere.
	Identities      host.Identities
	WithoutIdentity bool
	// SeparateUnlockKey defaults to the configured value, or to false for the first kit.
	SeparateUnlockKey *bool
	// Replace allows an anchor that differs from the managers' current anchor.
	Replace  bool
	Progress func(label, text string)
	Warn     func(text string)
}

// KitResult is the result of CreateKit.
type KitResult struct {
	Kit         string `json:"kit"`
	Anchor      string `json:"anchor"`
	HasIdentity bool   `json:"has_identity"`
	// NeedsUnlockKey means that a recovery needs a copy of the unlock key, which the stores lack.
	NeedsUnlockKey bool `json:"needs_unlock_key"`
	// Others are the host names of the managers that must run setup. Those in NeedKit must be given the kit.
	Others  []string `json:"other_managers,omitempty"`
	NeedKit []string `json:"need_kit,omitempty"`
	// HasNewKeys means that the earlier kit had other keys for a bucket, which the other managers may still use.
	HasNewKeys bool `json:"-"`
	// MoveFlags give the other managers this manager's recipients and stores, if the earlier kit may have had others.
	MoveFlags string   `json:"-"`
	Warnings  []string `json:"warnings,omitempty"`
}

// kitRun is one call of CreateKit.
type kitRun struct {
	*run
	o       KitOptions
	created KitResult
}

// CreateKit writes a recovery kit, connects this manager to it, and stores its records. It changes
// only the kit section of the configuration. An interrupted call can be repeated.
func CreateKit(ctx context.Context, at host.Options, o KitOptions) (*KitResult, error) {
	r, err := newKitRun(at, o)
	if err != nil {
		return nil, err
	}
	defer r.host.Close()
	if r.system, err = systemOf(r.host); err != nil {
		return nil, err
	}
	return r.create(ctx)
}

func newKitRun(at host.Options, o KitOptions) (*kitRun, error) {
	r, err := newRun(at, Options{Progress: o.Progress, Warn: o.Warn})
	if err == nil && r.manager.IsNew() {
		err = fmt.Errorf("%w, %s", ErrNotSetUp, r.manager.ConfigPath)
	}
	return &kitRun{run: r, o: o}, err
}

func (r *kitRun) create(ctx context.Context) (*KitResult, error) {
	defer func() {
		if r.agents != nil {
			r.agents.Close()
		}
	}()
	for _, step := range []func(context.Context) error{r.findEngine, r.checkCluster, r.chooseKit, r.checkAnchor, r.planKit, r.writeKit, r.storeRecords, r.reloadAgent} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	r.created.Warnings = r.result.Warnings
	return &r.created, nil
}

// chooseKit continues with the old kit, or with the kit that an interrupted run has written.
func (r *kitRun) chooseKit(context.Context) (err error) {
	k := &newKit{}
	if k.path, err = r.o.path(DefaultKitName); err != nil {
		return err
	}
	written, err := host.ReadKit(r.o.options(k.path))
	if k.exists = !errors.Is(err, fs.ErrNotExist); k.exists && (err != nil || written.Cluster != r.node.ClusterID) {
		return fmt.Errorf("%s %w", k.path, errKitExists)
	}
	switch {
	case r.o.Old != nil && r.o.Old.Cluster != r.node.ClusterID:
		return host.Usagef("the recovery kit is for the swarm %s, but this manager is in the swarm %s", r.o.Old.Cluster, r.node.ClusterID)
	case r.o.Old != nil:
		k.Kit = new(*r.o.Old)
		k.Created = time.Now().UTC().Truncate(time.Second)
	case k.exists:
		k.Kit = written
	default:
		if k.Kit, err = kit.New(r.node.ClusterID); err != nil {
			return err
		}
	}
	recipients, err := snapshot.ParseRecipients(r.host.Config.Recipients)
	if err != nil {
		return host.UsageError{Err: err}
	}
	if r.o.WithoutIdentity {
		k.Identity = nil
	}
	if k.Identity, err = r.o.Identities.ForKit(k.Identity, recipients); err != nil {
		return err
	}
	if len(k.Identity) == 0 && r.o.Replace && !r.o.WithoutIdentity {
		return ErrNeedsIdentity
	}
	k.Recipients, r.kit = r.host.Config.Recipients, k
	return nil
}

var errKitExists = errors.New("already exists. Choose another file with --out")

// checkAnchor refuses to split the managers between two kits by accident.
func (r *kitRun) checkAnchor(ctx context.Context) error {
	anchor := r.kit.Verifier()
	own := r.host.Config.Kit.Anchor
	if own != "" && own != anchor && !r.o.Replace {
		return fmt.Errorf("%w: %s has the anchor %s", ErrHasKit, r.node.Hostname, kit.Label(own))
	}
	for _, p := range r.others {
		theirs, _ := r.kitOf(ctx, p)
		other := theirs.Anchor != "" && theirs.Anchor != anchor
		if other && own != anchor && !r.o.Replace {
			return fmt.Errorf("%w: %s has the anchor %s", ErrHasKit, p.Hostname, kit.Label(theirs.Anchor))
		}
		// A manager takes the kit from a peer only if both share their settings through an agent.
		r.created.Others = append(r.created.Others, p.Hostname)
		if other || !r.host.Config.Agent.ShareSettings {
			r.needsKit(p.Hostname)
		}
	}
	return nil
}

func (r *kitRun) needsKit(hostname string) {
	if !slices.Contains(r.created.NeedKit, hostname) {
		r.created.NeedKit = append(r.created.NeedKit, hostname)
	}
}

func (r *kitRun) planKit(context.Context) error {
	cfg := r.host.Config
	exists := r.kit.exists
	r.kit.exists = false // so the file is encoded, and never replaced
	file, digests, err := r.kit.file(r.o.NewKit, cfg.Stores)
	if err != nil {
		return err
	}
	if exists {
		if file.data, err = r.writtenKit(file); err != nil {
			return err
		}
	}
	doc, err := document.Parse(r.manager.Config)
	if err != nil {
		return err
	}
	section := config.Kit{Anchor: r.kit.Verifier(), StoreUnlockKey: cfg.Kit.StoreUnlockKey || cfg.Kit.Anchor == "", Stores: digests}
	lacksKeys := func(c config.Store) bool { return c.CredentialsFile != "" && !host.IsInKit(cfg.Kit.Stores, c) }
	r.created.HasNewKeys = len(cfg.Kit.Stores) > 0 && slices.ContainsFunc(cfg.Stores, lacksKeys)
	r.planMove()
	e := &editor{root: doc.Root(), Answers: Answers{Kit: section, SeparateUnlockKey: r.o.SeparateUnlockKey}}
	if err := e.setKit(); err != nil {
		return err
	}
	text := r.manager.Config
	if !doc.HasValuesOf(text) {
		if text, err = doc.Text(); err != nil {
			return err
		}
	}
	cfg, err = config.Parse("the new "+r.manager.ConfigPath, text)
	r.plan = &Plan{Config: cfg, Files: []File{file, {Path: r.manager.ConfigPath, Kind: Configuration, data: text}}}
	return err
}

// planMove compares with the old kit and not with the configured digests, which an interrupted run has replaced.
func (r *kitRun) planMove() {
	cfg, old := r.host.Config, r.o.Old
	if old == nil && !r.o.Replace {
		return
	}
	if old == nil || len(old.Identity) == 0 || !bytes.Equal(old.Identity, r.kit.Identity) {
		for _, name := range cfg.Recipients {
			r.created.MoveFlags += " --recipient " + sanitize.ShellWord(name)
		}
	}
	isNew := func(c config.Store) bool { return host.IndexInKit(old.Stores, c) < 0 }
	if old == nil || len(old.Stores) != len(cfg.Stores) || slices.ContainsFunc(cfg.Stores, isNew) {
		flags, ok := config.StoreFlags(cfg.Stores)
		r.created.MoveFlags += flags
		if !ok && len(r.others) > 0 {
			r.warnf("the stores have settings that setup has no flags for. Before you set up the other managers, give them the same `stores` as in %s", r.manager.ConfigPath)
		}
	}
}

// writtenKit returns the content of the existing file if it is the wanted kit, apart from its date.
func (r *kitRun) writtenKit(want File) ([]byte, error) {
	there, err := textfile.Read(want.Path)
	if err != nil {
		return nil, err
	}
	var plain [2][]byte
	for i, data := range [][]byte{there, want.data} {
		k, err := kit.Parse(data, r.o.options("").Passphrase)
		if err != nil {
			return nil, err
		}
		k.Created = time.Time{}
		if plain[i], err = k.Encode(nil); err != nil {
			return nil, err
		}
	}
	_, err = kit.Parse(there, nil)
	if !bytes.Equal(plain[0], plain[1]) || (err == nil && r.o.Passphrase != nil) {
		return nil, fmt.Errorf("%s %w", want.Path, errKitExists)
	}
	return there, nil
}

// writeKit reads the kit back, and reports what it lacks.
func (r *kitRun) writeKit(ctx context.Context) error {
	if err := r.writeFiles(ctx); err != nil {
		return err
	}
	k, err := host.ReadKit(r.o.options(r.kit.path))
	if err != nil {
		return err
	}
	r.created.Kit, r.created.Anchor, r.created.HasIdentity = r.kit.path, k.Verifier(), len(k.Identity) > 0
	if !r.created.HasIdentity {
		r.warnf("the kit has no identity, so a recovery also needs --identity FILE")
	} else if r.o.Identities.Passphrase != "" {
		r.warnf("an identity with a passphrase stays encrypted in the kit, so a recovery also needs --identity-passphrase-file")
	}
	for _, s := range k.Stores {
		switch {
		case !IsBucket(s.URL):
			r.warnf("%s is a directory: a recovery needs it mounted at the same path, or named with --store", s.URL)
		case s.AccessKey == "":
			r.warnf("the kit has no credentials for %s, so a recovery also needs --credentials-file or a role", s.URL)
		case r.o.CredentialsFile == "":
			r.progressf("Kit", "contains the managers' credentials for %s, which also allow writing", s.URL)
		}
	}
	return nil
}

func (r *kitRun) storeRecords(ctx context.Context) error {
	h := r.host.WithConfig(r.plan.Config)
	own, err := h.OwnSigner()
	if err != nil {
		return err
	}
	o := kitsync.Options{Cluster: r.node.ClusterID, Key: r.manager.UnlockKey, Anchor: r.kit.Anchor, Identity: r.kit.Identity}
	for _, p := range r.others {
		signer, err := r.agents.ExchangeSigners(ctx, p, own)
		if err != nil {
			r.needsKit(p.Hostname)
			r.warnf("the agent on %s did not report its signer, so the kit may not trust that manager's backups: %v", p.Hostname, err)
			continue
		}
		o.Signers = append(o.Signers, signer)
	}
	if r.agents == nil {
		r.warnf("agent.listen is empty, so the other managers were not contacted. Run `swarmdr setup --kit FILE` on each of them")
	}
	state, err := r.syncKit(ctx, h, o)
	if err != nil {
		return fmt.Errorf("store the records of the recovery kit: %w", err)
	}
	r.created.NeedsUnlockKey = !r.manager.UnlockKey.IsZero() && !state.HasKey
	switch {
	case !state.Trusted:
		r.warnf("the kit does not trust this manager's backups. Run `swarmdr setup --kit FILE` on this manager")
	case r.created.NeedsUnlockKey:
		r.warnf("the unlock key is not stored, so a recovery needs both the kit and the current unlock key")
	case r.created.HasIdentity:
		r.progressf("Kit", "its records are in the store. The kit alone can now recover the swarm and decrypt all its secrets")
	default:
		r.progressf("Kit", "its records are in the store. The identity alone can now decrypt all secrets of the swarm")
	}
	return nil
}

// reloadAgent never starts the agent. An agent of an earlier release rejects the new section, and
// needs a restart.
func (r *kitRun) reloadAgent(ctx context.Context) error {
	wanted := r.plan.Files[1].data
	accepted := func() (bool, error) {
		text, err := textfile.Read(filepath.Join(r.plan.Config.StateDir, host.AgentConfigCopy))
		return bytes.Equal(text, wanted), err
	}
	done, err := accepted()
	if errors.Is(err, fs.ErrNotExist) { // no agent has ever run here, so other managers cannot fetch the kit settings
		r.created.NeedKit = r.created.Others
	}
	if done || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if r.systemd.check() == nil && r.systemd.reload(ctx) {
		waiting, cancel := context.WithTimeout(ctx, reloadTimeout)
		defer cancel()
		if await.Done(waiting, accepted) == nil {
			r.progressf("Agent", "reloaded the configuration")
			return nil
		}
	}
	r.warnf("the agent has not loaded the new configuration. Run `systemctl restart swarmdr` before you set up the other managers")
	return ctx.Err()
}

// reload reports whether the agent runs, and was asked to reload its configuration.
func (s systemd) reload(ctx context.Context) bool {
	state, err := s.systemctl(ctx, "show", "--property=ActiveState", unitName)
	if err != nil || !slices.Contains(strings.Fields(state), "ActiveState=active") {
		return false
	}
	_, err = s.systemctl(ctx, "reload", unitName)
	return err == nil
}
