package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/kitsync"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// endorseTimeout is how long another manager's agent may take to sign this manager's verifier.
const endorseTimeout = 30 * time.Second

// ownKit returns this swarm's kit if it is at the path for a new kit, or nil. Such a kit was left by
// an interrupted run, or supplied by the operator for a recovery.
func (r *run) ownKit() (k *kit.Kit, path string) {
	for _, name := range []string{DefaultIdentityName, DefaultKitName} {
		path, _ = r.NewKit.path(name)
		if k, err := host.ReadKit(r.NewKit.options(path)); err == nil && k.Cluster == r.node.ClusterID {
			return k, path
		}
	}
	return nil, ""
}

// findKit uses ownKit if its stores have settings.
func (r *run) findKit(ctx context.Context) {
	k, path := r.ownKit()
	if k == nil {
		return
	}
	h, err := r.host.WithKit(ctx, r.NewKit.options(path))
	switch {
	case err != nil:
		r.warnf("the settings are not restored from the recovery kit %s: %v", path, err)
	case h.Kit().Settings != nil:
		r.Kit = h.Kit()
	}
}

// useKit connects this manager to a kit that exists. A new manager also takes the settings from it.
func (r *run) useKit() error {
	k := r.Kit
	if k.Cluster != r.node.ClusterID {
		return host.Usagef("the recovery kit %s is for the swarm %s, but this manager is in the swarm %s", k.Path, k.Cluster, r.node.ClusterID)
	}
	stored := r.host.Config // fallback for a configured manager, if only revoked signers have stored settings
	if k.Settings != nil {
		var err error
		if stored, err = config.Parse("the stored settings", k.Settings.Config); err != nil {
			return err
		}
	} else if r.manager.IsNew() {
		return k.SettingsErr
	}
	if r.Answers.Kit = stored.Kit; stored.Kit.Anchor != k.Verifier() { // the managers had a newer kit
		r.Answers.Kit.Anchor = k.Verifier()
		r.Answers.Kit.Stores = nil
	}
	if digests := r.digestsOfNewKeys(); digests != nil { // the stored settings may be of a manager that knows only the old kit
		r.Answers.Kit.Stores = digests
	}
	r.manager.Signers = append(r.manager.Signers, k.Ledger.Trusted()[1:]...)
	if r.manager.IsNew() {
		r.manager.Shared = &document.Shared{Config: k.Settings.Config, Files: k.Settings.Files, KeyProtected: k.Settings.KeyProtected}
		r.result.SettingsFrom = k.Settings.Hostname
		r.progressf("Settings", "restored from the store, as saved by %s", k.Settings.Hostname)
	}
	return nil
}

// digestsOfNewKeys returns the digests of the given kit if it has the keys that this run gives a configured manager.
func (r *run) digestsOfNewKeys() (digests []string) {
	if r.manager.IsNew() || r.Answers.Credentials == nil {
		return nil
	}
	plan, err := NewPlan(r.manager, r.Answers)
	if err != nil { // a later step reports it
		return nil
	}

	for _, s := range r.Kit.Stores {
		digests = append(digests, host.StoreDigest(s, true))
		if s.SecretKey != "" {
			digests = append(digests, host.SecretDigest(s))
		}
	}
	stores, _ := plan.stores()
	if !slices.ContainsFunc(stores, func(c config.Store) bool { return c.IsBucket() && host.IsInKit(digests, c) }) {
		return nil
	}
	return digests
}

// adoptKit connects a configured manager to the kit of another manager. If this manager has a kit
// whose stores are out of date, it takes the digests of a manager where that kit was reissued.
func (r *run) adoptKit(ctx context.Context) {
	own := r.host.Config.Kit
	stores := r.host.Config.Stores
	if plan, err := NewPlan(r.manager, r.Answers); err == nil { // a later step reports the error
		stores, _ = plan.stores()
	}
	fit := func(digests []string, stores []config.Store) bool {
		return slices.ContainsFunc(stores, func(c config.Store) bool { return host.IsInKit(digests, c) })
	}
	if own.Anchor != "" && fit(own.Stores, stores) {
		return
	}
	// The other managers may be replacing the kit's key right now too, so this run must not rely on them to warn.
	replacesKey := fit(own.Stores, r.host.Config.Stores)
	for _, p := range r.others {
		theirs, theirStores := r.kitOf(ctx, p)
		if theirs.Anchor == "" || (own.Anchor != "" && own.Anchor != theirs.Anchor) {
			continue
		}
		if own.Anchor == "" {
			own, r.Answers.Kit = theirs, theirs
			r.progressf("Kit", "this manager joins the recovery kit of %s", p.Hostname)
		}
		if fit(theirs.Stores, stores) {
			own.Stores = theirs.Stores
			r.Answers.Kit = own
			return
		}
		// The kit has the access key of that manager, which therefore warns when it changes.
		if !replacesKey && fit(theirs.Stores, slices.DeleteFunc(theirStores, func(c config.Store) bool { return !hasStore(stores, c) })) {
			own.Stores = nil
			r.Answers.Kit = own
		}
	}
}

func hasStore(stores []config.Store, c config.Store) bool {
	return slices.ContainsFunc(stores, func(s config.Store) bool { return s.Location() == c.Location() })
}

// kitOf returns the kit and the stores of another manager, or nothing if it does not share them.
func (r *run) kitOf(ctx context.Context, p rpc.Peer) (config.Kit, []config.Store) {
	settings, err := r.agents.Settings(ctx, p)
	if err != nil {
		return config.Kit{}, nil
	}
	cfg, err := config.Parse("its settings", settings.Config)
	if err != nil {
		return config.Kit{}, nil
	}
	stores, _ := host.StoresOfSettings(settings.Config, settings.Files)
	return cfg.Kit, stores
}

// updateKit stores the records that the kit needs. Without the kit's anchor, it waits for another
// manager to sign this manager's verifier.
func (r *run) updateKit(ctx context.Context) error {
	o := kitsync.Options{Cluster: r.node.ClusterID, Key: r.manager.UnlockKey}
	if r.Kit != nil {
		o.Anchor = r.Kit.Anchor
		o.Identity = r.Kit.Identity
	} else if k, _ := r.ownKit(); k != nil && k.Verifier() == r.plan.Config.Kit.Anchor {
		o.Anchor = k.Anchor
		o.Identity = k.Identity
	}
	h := r.host.WithConfig(r.plan.Config)
	deadline := time.Now().Add(endorseTimeout)
	asked := h.Config.TrustManagers && len(r.others) > len(r.result.WithoutAgent)
	var state *kitsync.State
	err := await.Until(ctx, settingsInterval, func() (done bool, err error) {
		if state, err = r.syncKit(ctx, h, o); err == nil && state != nil && state.Revoked {
			return false, r.replaceSigner(ctx)
		}
		return state == nil || state.Trusted || !asked || time.Now().After(deadline), err
	})
	switch {
	case err != nil:
		return fmt.Errorf("store the records of the recovery kit: %w", err)
	case state == nil && h.Config.Kit.Anchor != "":
		r.warnf("the recovery kit belongs to the previous swarm. Run `swarmdr kit create --new-anchor --identity OLDKIT --out NEWKIT`")
	case state == nil:
		r.warnf("this manager has no recovery kit. Run `swarmdr kit create` on one manager, and then `swarmdr setup` on the others")
	case !state.Trusted && r.Cron != nil: // the recovery endorses the signer next
	case !state.Trusted:
		r.warnf("the recovery kit does not trust this manager's backups. Run `swarmdr setup --kit FILE` on this manager")
	case state.OtherRecipients:
		r.warnf("the recovery kit cannot decrypt this manager's backups. Add the kit's recipient with --recipient, or run `swarmdr kit create --new-anchor --identity NEWIDENTITY --out NEWKIT`")
	case !r.manager.UnlockKey.IsZero() && !state.HasKey:
		r.warnf("the unlock key is not stored, so a recovery needs both the kit and the current unlock key")
	case state.Outdated: // reported below
	case state.Unchecked:
		r.progressf("Kit", "its records are in the store, but this manager does not know its access key. Test it with `swarmdr kit check --kit FILE`")
	case r.manager.UnlockKey.IsZero():
		r.progressf("Kit", "signers and settings are in the store. The kit alone can recover the swarm")
	default:
		r.progressf("Kit", "the encrypted unlock key is in the store. The kit alone can recover the swarm and decrypt all its secrets")
	}
	if state != nil && state.Outdated {
		others := SetupOfOthers(r.Answers.Credentials != nil, r.NoAgent && !h.HasAgentSocket())
		if flags, _ := config.StoreFlags(h.Config.Stores); len(r.Answers.Stores) > 0 {
			others += flags
		}
		r.warnf("the recovery kit lists none of the configured stores, or has an old access key. Run `swarmdr kit create --kit FILE --out NEWFILE` on one manager, and then `%s` on the others", others)
	}
	r.result.NeedsUnlockKey = !r.manager.UnlockKey.IsZero() && (state == nil || !state.HasKey)
	return nil
}

// SetupOfOthers returns the command that brings the other managers up to date. Setup copies no keys to a configured one.
// needsKit means that they cannot learn of the new kit from an agent.
func SetupOfOthers(hasNewKeys, needsKit bool) string {
	switch {
	case hasNewKeys && needsKit:
		return "swarmdr setup --kit NEWFILE --credentials-file FILE"
	case hasNewKeys:
		return "swarmdr setup --credentials-file FILE"
	case needsKit:
		return "swarmdr setup --kit NEWFILE"
	}
	return "swarmdr setup"
}

// replaceSigner handles a revocation that this manager did not know of when the run began.
func (r *run) replaceSigner(ctx context.Context) error {
	replaced, err := r.host.WithConfig(r.plan.Config).ReplaceRevokedSigner()
	if err != nil || !replaced {
		return cmp.Or(err, errors.New("this manager's signing key is revoked and was not replaced"))
	}
	r.progressf("Kit", "this manager's signing key was revoked and has been replaced")
	r.result.Changed = true
	r.result.WithoutAgent = nil
	return r.exchangeSigners(ctx)
}
