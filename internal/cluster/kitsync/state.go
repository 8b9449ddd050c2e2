package kitsync

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// State describes what the kit would find about this manager. It contains no secrets. The fields about
// the stores apply to each store that could be read.
type State struct {
	// Read counts the stores that could be read. If it is 0, the fields about them are false.
	Read int
	// Trusted means that a chain leads from the anchor to this manager's signer, and Revoked that the
	// anchor has revoked it.
	Trusted, Revoked bool
	// Endorsed is like Trusted, but considers all records together, including the state directory's.
	Endorsed bool
	// HasKey means that the stores have the current unlock key. HasSettings means that they have the
	// settings of any manager.
	HasKey, HasSettings bool
	// Outdated means that no store in the kit is configured any more, with the kit's access key.
	Outdated bool
	// Unchecked means that the kit needs access to a bucket, and that this manager has no digests to compare.
	Unchecked bool
	// OtherRecipients means that the kit decrypts for none of the configured recipients.
	OtherRecipients bool
	// Drills are the records of drills that the anchor has signed, the newest first.
	Drills []*kit.Record
}

// Inspect is like Sync, but changes nothing.
func Inspect(ctx context.Context, h *host.Host, o Options) (*State, error) {
	m, err := open(ctx, h, o)
	if m == nil {
		return nil, err
	}
	own, _ := textfile.Read(h.VerifierFile()) // missing before the first backup
	m.own = strings.TrimSpace(string(own))
	return m.state(), nil
}

func (m *manager) state() *State {
	stores := slices.DeleteFunc(slices.Clone(m.stores[1:]), func(s *store) bool { return s.ledger == nil })
	inAll := func(has func(*kit.Ledger) bool) bool {
		return len(stores) > 0 && !slices.ContainsFunc(stores, func(s *store) bool { return !has(s.ledger) })
	}
	isInKit := func(c config.Store) bool { return host.IsInKit(m.config.Stores, c) }
	ofKit := m.kitRecipients()
	return &State{
		OtherRecipients: ofKit != nil && !slices.ContainsFunc(m.recipients.Names(), func(name string) bool { return slices.Contains(ofKit, name) }),
		Read:            len(stores),
		Trusted:         inAll(func(l *kit.Ledger) bool { return slices.Contains(l.Trusted(), m.own) }),
		Endorsed:        slices.Contains(m.all.Trusted(), m.own),
		Revoked:         slices.Contains(m.all.Revoked(), m.own),
		HasKey: !m.Key.IsZero() && inAll(func(l *kit.Ledger) bool {
			return slices.ContainsFunc(l.Find(kit.UnlockKey), func(r *kit.Record) bool { return m.hasKey(r, m.Key) })
		}),
		HasSettings: inAll(func(l *kit.Ledger) bool { return len(l.Find(kit.SettingsOf)) > 0 }),
		Outdated:    len(m.config.Stores) > 0 && !slices.ContainsFunc(m.host.Config.Stores, isInKit),
		Unchecked:   len(m.config.Stores) == 0 && slices.ContainsFunc(m.host.Config.Stores, config.Store.IsBucket),
		Drills:      slices.DeleteFunc(m.all.Find(kit.Drill), func(r *kit.Record) bool { return r.Signer != m.config.Anchor }),
	}
}

// KeepsKey reports whether this manager keeps the unlock key with a fingerprint in the stores. It
// reads only the copy in the state directory.
func KeepsKey(ctx context.Context, h *host.Host, cluster, fingerprint string) bool {
	if !h.Config.Kit.StoreUnlockKey {
		return false
	}
	l, err := kit.Read(ctx, file.New(filepath.Join(h.Config.StateDir, "kit")), cluster, h.Config.Kit.Anchor)
	return err == nil && slices.ContainsFunc(l.Find(kit.UnlockKey), func(r *kit.Record) bool { return r.Subject == fingerprint })
}

// Signers returns the signers that the kit trusts, without its anchor. It reads only the copy in the state directory.
func Signers(ctx context.Context, h *host.Host, cluster string) []string {
	if h.Config.Kit.Anchor == "" {
		return nil
	}
	l, err := kit.Read(ctx, file.New(filepath.Join(h.Config.StateDir, "kit")), cluster, h.Config.Kit.Anchor)
	if err != nil {
		return nil
	}
	return l.Trusted()[1:]
}
