// Package kitsync keeps a recovery kit current. It stores what the kit needs from this manager in
// every store: the signers that it trusts, its unlock keys and its settings.
//
// The state directory has a copy of the signers, revocations and unlock keys, so each manager can
// fill a store that is new or was emptied.
package kitsync

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	storeTimeout = 20 * time.Second
	// votersTimeout limits the request for the managers, which hangs without a leader.
	votersTimeout = 3 * time.Second
)

// Options are optional.
type Options struct {
	// Dir and Cluster default to this manager's.
	Dir, Cluster string
	// Key is the unlock key, if the caller has read it.
	Key unlock.Key
	// Anchor is the kit's private key. With it, Sync makes this manager's signer trusted.
	Anchor string
	// Identity is the content of that kit's identity, if it has one.
	Identity []byte
	// Signers get an endorsement record, in addition to the signers that this manager trusts.
	Signers []string
	// Managers are read from dockerd by default.
	Managers []kit.Manager
	// IsRoutine spares the downloads that storeio.Remember can.
	IsRoutine bool
}

// manager is the state of this host and its stores.
type manager struct {
	Options
	host       *host.Host
	config     config.Kit
	recipients *snapshot.Recipients
	own        string // its verifier, empty if it has no signing key yet
	all        *kit.Ledger
	stores     []*store // the first is the copy in the state directory
}

type store struct {
	snapshot.Store
	ledger *kit.Ledger // nil if it cannot be read
	err    error
}

// Sync stores the records that a store lacks, and applies the kit's revocations to this host. It
// does nothing, and returns nil, unless the configuration names a kit of this swarm. If a store fails, it returns
// both the state and an error. Several processes may call it at once.
func Sync(ctx context.Context, h *host.Host, o Options) (*State, error) {
	m, err := open(ctx, h, o)
	if m == nil {
		return nil, err
	}
	key, err := h.Signer()
	if err != nil {
		return nil, err
	}
	if m.own, err = snapshot.VerifierOf(key); err != nil {
		return nil, err
	}
	author := kit.Author{Cluster: m.Cluster, Key: key}
	if err := errors.Join(h.Revoke(m.all.Revoked()), m.repeatRevocations(), m.learnSigners(), m.endorse(author), m.addKeys(author), m.noteRecipients(author)); err != nil {
		return nil, err
	}
	settings, failed := m.settings(ctx, author)
	lasting := m.lasting()
	m.eachStore(ctx, func(ctx context.Context, s *store) error {
		if err := s.ledger.Put(ctx, s, lasting...); err != nil || settings == nil {
			return err
		}
		// The copy in the state directory gets the settings too, to have the last known managers.
		older := func(r *kit.Record) bool {
			return r.Kind == kit.SettingsOf && r.Signer == m.own && r.Time.Before(settings.Time)
		}
		err := s.ledger.Put(ctx, s, settings)
		if err == nil {
			s.ledger.Delete(ctx, s, older)
		}
		return err
	})
	for _, s := range m.stores {
		failed = errors.Join(failed, s.err)
	}
	return m.state(), failed
}

// open reads the stores. It returns nil without a kit for this swarm.
func open(ctx context.Context, h *host.Host, o Options) (m *manager, err error) {
	m = &manager{Options: o, host: h, config: h.Config.Kit}
	if m.config.Anchor == "" {
		return nil, nil
	}
	if m.Dir, err = h.SourceDir(ctx, o.Dir); err != nil {
		return nil, err
	}
	if m.Cluster == "" {
		m.Cluster = swarmdir.ClusterID(os.DirFS(m.Dir))
	}
	if m.Cluster == "" {
		return nil, errors.New("this host is not in a swarm")
	}
	if host.ReadClusterRecord(h.Config.StateDir).HasOtherKit(m.Cluster, m.config.Anchor) {
		return nil, nil
	}
	if m.recipients, err = snapshot.ParseRecipients(h.Config.Recipients); err != nil {
		return nil, err
	}
	if m.Key.IsZero() {
		m.Key = keyring.Current(ctx, h, m.Dir)
	}
	stores, err := h.Stores()
	if err != nil {
		return nil, err
	}
	for _, s := range slices.Insert(stores, 0, snapshot.Store(file.New(filepath.Join(h.Config.StateDir, "kit")))) {
		m.stores = append(m.stores, &store{Store: s})
	}
	m.eachStore(ctx, func(ctx context.Context, s *store) (err error) {
		view := storeio.Refresh
		if m.IsRoutine {
			view = storeio.Remember
		}
		s.ledger, err = kit.Read(ctx, view(s.Store, h.Config.StateDir), m.Cluster, m.config.Anchor)
		return err
	})
	m.all = &kit.Ledger{Cluster: m.Cluster, Anchor: m.config.Anchor}
	for _, s := range m.stores {
		if s.ledger != nil {
			m.all.Add(s.ledger.Records...)
		}
	}
	return m, nil
}

// eachStore calls do concurrently for the stores that have not failed.
func (m *manager) eachStore(ctx context.Context, do func(context.Context, *store) error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, s := range m.stores {
		if s.err == nil {
			all.Go(func() { s.err = do(ctx, s) })
		}
	}
	all.Wait()
}

// counts reports whether a record is trusted, or will be once this manager's signer is.
func (m *manager) counts(trusted []string, r *kit.Record) bool {
	return r.Signer == m.own || slices.Contains(trusted, r.Signer)
}

// lasting returns the records that every store must keep permanently. Records in the state directory
// stay after their signer is revoked, because older snapshots need its unlock keys.
func (m *manager) lasting() (records []*kit.Record) {
	trusted := m.all.Trusted()
	kept := m.stores[0].ledger
	for _, r := range m.all.Records {
		if r.Kind == kit.SettingsOf || r.Kind == kit.Drill {
			continue
		}
		if m.counts(trusted, r) || (kept != nil && slices.Contains(kept.Records, r)) {
			records = append(records, r)
		}
	}
	return records
}

// repeatRevocations signs the revocations of an earlier anchor with the new anchor. The managers' old
// endorsements would otherwise make those signers trusted again.
func (m *manager) repeatRevocations() error {
	if m.Anchor == "" {
		return nil
	}
	signers, err := m.host.RevokedSigners()
	if err != nil {
		return err
	}
	revoked := m.all.Revoked()
	for _, signer := range signers {
		if slices.Contains(revoked, signer) {
			continue
		}
		r, err := kit.Author{Cluster: m.Cluster, Key: m.Anchor}.Sign(kit.Revocation, signer, nil)
		if err != nil {
			return err
		}
		m.all.Add(r)
	}
	return nil
}

// learnSigners saves the signers that the kit itself has endorsed, because managers without agents cannot exchange theirs.
func (m *manager) learnSigners() error {
	if hasAgent := m.host.HasRunAgent() && !m.host.UsesCron(); hasAgent {
		return nil
	}
	for _, signer := range m.all.Anchored() {
		if signer == m.own || slices.Contains(m.host.Config.TrustedSigners, signer) {
			continue
		}
		if _, err := m.host.LearnSigner(signer); err != nil {
			return err
		}
	}
	return nil
}

// endorse makes the signers that this manager trusts known to the kit.
func (m *manager) endorse(author kit.Author) error {
	trusted := m.all.Trusted()
	revoked := m.all.Revoked()
	if slices.Contains(revoked, m.own) || (m.Anchor == "" && !slices.Contains(trusted, m.own)) {
		return nil
	}
	signers, err := m.host.SavedSigners()
	learned, learnedErr := m.host.LearnedSigners() // SavedSigners omits them if trusted_signers is unset
	if err := errors.Join(err, learnedErr); err != nil {
		return err
	}
	signers = append(signers, learned...)
	if m.Anchor != "" { // so that trust survives a revocation of this manager
		author.Key = m.Anchor
		signers = append(signers, m.own)
	}
	for _, signer := range slices.Compact(slices.Sorted(slices.Values(append(signers, m.Signers...)))) {
		if slices.Contains(trusted, signer) || slices.Contains(revoked, signer) || !kit.IsVerifier(signer) {
			continue
		}
		r, err := author.Sign(kit.Endorsement, signer, nil)
		if err != nil {
			return err
		}
		m.all.Add(r)
	}
	return nil
}

// addKeys adds the unlock key, and the earlier ones that were kept beside its file.
func (m *manager) addKeys(author kit.Author) error {
	if !m.config.StoreUnlockKey {
		return nil
	}
	trusted := m.all.Trusted()
	for _, key := range append(keyring.Kept(m.host.UnlockKeyFile()), m.Key) {
		if key.IsZero() || slices.ContainsFunc(m.all.Records, func(r *kit.Record) bool { return m.counts(trusted, r) && m.hasKey(r, key) }) {
			continue
		}
		r, err := author.UnlockKey(key, m.recipients)
		if err != nil {
			return err
		}
		m.all.Add(r)
	}
	return nil
}

func (m *manager) hasKey(r *kit.Record, key unlock.Key) bool {
	return r.Kind == kit.UnlockKey && r.Subject == key.Fingerprint() &&
		!slices.ContainsFunc(m.recipients.Names(), func(name string) bool { return !slices.Contains(r.Recipients, name) })
}

// settings returns this manager's current record. It makes a new one if anything has changed, and
// the swarm has a leader to name the managers.
func (m *manager) settings(ctx context.Context, author kit.Author) (*kit.Record, error) {
	var last *kit.Record
	if i := slices.IndexFunc(m.all.Records, func(r *kit.Record) bool { return r.Kind == kit.SettingsOf && r.Signer == m.own }); i >= 0 {
		last = m.all.Records[i]
	}
	s := kit.Settings{Managers: m.managers(ctx), SingleManager: m.host.IsSingleManager(), Cron: m.host.Crontab()}
	if s.Managers == nil && last != nil {
		return last, nil
	}
	text, err := textfile.Read(m.host.Options().ConfigPath())
	if err != nil {
		return last, err
	}
	shared, err := document.Share(text, nil)
	if err != nil {
		return last, err
	}
	s.Config = shared.Config
	s.Files = shared.Files
	s.KeyProtected = shared.KeyProtected
	s.Hostname, _ = os.Hostname()
	if all := m.all.Find(kit.SettingsOf); len(all) > 0 { // the kit uses the newest record, even if a clock was wrong
		author.After = all[0].Time
	}
	r, err := author.Settings(s, m.recipients)
	if err != nil || (last != nil && last.Subject == r.Subject) {
		return last, err
	}
	return r, nil
}

func (m *manager) managers(ctx context.Context) (all []kit.Manager) {
	if m.Managers != nil {
		return m.Managers
	}
	ctx, cancel := context.WithTimeout(ctx, votersTimeout)
	defer cancel()
	client, err := m.host.Engine()
	if err != nil {
		return nil
	}
	view, _ := client.Quorum(ctx) // empty after an error
	for _, v := range view.Voters {
		all = append(all, kit.Manager{NodeID: v.ID, Hostname: v.Hostname, Addr: v.Addr})
	}
	slices.SortFunc(all, func(a, b kit.Manager) int { return strings.Compare(a.Hostname+" "+a.NodeID, b.Hostname+" "+b.NodeID) })
	return all
}
