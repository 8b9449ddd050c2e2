package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// ErrNewerUntrusted is among the errors of CheckKit.
var ErrNewerUntrusted = errors.New("the recovery kit does not trust the newest snapshots")

// KitReport describes what a recovery kit finds in the stores.
type KitReport struct {
	// OK means that the kit recovers the newest state. Otherwise Problems explains why not.
	OK       bool      `json:"ok"`
	Problems []string  `json:"problems,omitempty"`
	Cluster  string    `json:"cluster"`
	Created  time.Time `json:"created"`
	Anchor   string    `json:"anchor"`
	// HasIdentity is false if the identity is kept apart from the kit.
	HasIdentity bool         `json:"has_identity"`
	Stores      []KitStore   `json:"stores"`
	Settings    *KitSettings `json:"settings,omitempty"`
	Signers     []KitSigner  `json:"signers"`
	Latest      *KitSnapshot `json:"latest,omitempty"`
	// NewerUntrusted are newer than Latest, and have unknown signers. OlderUntrusted counts the other
	// snapshots of unknown signers, and Revoked counts the snapshots of revoked signers.
	NewerUntrusted []snapshot.Name `json:"newer_untrusted,omitempty"`
	OlderUntrusted int             `json:"older_untrusted"`
	Revoked        int             `json:"revoked"`
	// MissingKeys has the trusted snapshots whose unlock key is not stored, by its fingerprint.
	MissingKeys map[string][]snapshot.Name `json:"missing_keys,omitempty"`
}

// KitStore is a store that the kit or the stored settings name.
type KitStore struct {
	URL       string `json:"url"`
	InKit     bool   `json:"in_kit"`
	Snapshots int    `json:"snapshots"`
	Error     string `json:"error,omitempty"`
}

// KitSettings describe the newest trusted settings. Time is when they last changed.
type KitSettings struct {
	Hostname string        `json:"hostname"`
	Time     time.Time     `json:"time"`
	Managers []kit.Manager `json:"managers"`
}

// KitSigner is a trusted or revoked signer. EndorsedBy lists trusted signers only.
type KitSigner struct {
	Signer     string   `json:"signer"`
	Revoked    bool     `json:"revoked"`
	EndorsedBy []string `json:"endorsed_by,omitempty"`
}

// KitSnapshot is the snapshot that a recovery would use.
type KitSnapshot struct {
	Name     snapshot.Name `json:"name"`
	Hostname string        `json:"hostname"`
	// KeyFingerprint is empty without autolock.
	KeyFingerprint string             `json:"key_fingerprint,omitempty"`
	KeyStored      bool               `json:"key_stored"`
	Opens          bool               `json:"opens"`
	ReplayedTo     *snapshot.Replayed `json:"replayed_to,omitempty"`
}

var latestRef = host.SnapshotRef{Name: snapshot.Latest, Shipped: true}

// Stored returns an unlock key from the records of the host's kit: the key with the given fingerprint,
// or else the key of the latest snapshot.
func Stored(ctx context.Context, h *host.Host, fingerprint string) (unlock.Key, error) {
	if fingerprint == "" {
		m, err := loadManifest(ctx, h, latestRef)
		if err != nil {
			return unlock.Key{}, err
		}
		fingerprint = m.Contents.KeyFingerprint
		if !m.Contents.Autolock {
			return unlock.Key{}, fmt.Errorf("the latest snapshot, %s, has no unlock key: autolock was off", m.Name)
		}
	}
	return h.Kit().UnlockKey(fingerprint)
}

// CheckKit decrypts the latest state with the host's kit, and writes nothing. It returns a report and
// its problems as an error, or only an error if it was interrupted.
func CheckKit(ctx context.Context, h *host.Host) (*KitReport, error) {
	k := h.Kit()
	r := &KitReport{Cluster: k.Cluster, Created: k.Created, Anchor: k.Verifier(), HasIdentity: len(k.Identity) > 0, Signers: signersOf(k.Ledger)}
	if k.Settings != nil {
		r.Settings = &KitSettings{k.Settings.Hostname, k.Ledger.Find(kit.SettingsOf)[0].Time, k.Settings.Managers}
	}
	latestErr := r.openLatest(ctx, h)
	trusted, stores := loadSnapshots(ctx, h, k.Ledger.Trusted())
	r.Stores = stores
	r.addSnapshots(ctx, h, trusted)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	problems := []error{k.SettingsErr, latestErr}
	if n := len(r.NewerUntrusted); n > 0 {
		problems = append(problems, fmt.Errorf("%w, such as %s", ErrNewerUntrusted, r.NewerUntrusted[n-1]))
	}
	for _, err := range problems {
		if err != nil {
			r.Problems = append(r.Problems, err.Error())
		}
	}
	r.OK = len(r.Problems) == 0
	return r, errors.Join(problems...)
}

func signersOf(l *kit.Ledger) []KitSigner {
	all := []KitSigner{}
	endorsements := l.Find(kit.Endorsement)
	for _, signer := range slices.Concat(l.Trusted()[1:], l.Revoked()) {
		s := KitSigner{Signer: signer, Revoked: slices.Contains(l.Revoked(), signer)}
		for _, r := range slices.Backward(endorsements) {
			if r.Subject == signer && !slices.Contains(s.EndorsedBy, r.Signer) {
				s.EndorsedBy = append(s.EndorsedBy, r.Signer)
			}
		}
		all = append(all, s)
	}
	return all
}

// openLatest reads the snapshot and the shipped log as a recovery does.
func (r *KitReport) openLatest(ctx context.Context, h *host.Host) (err error) {
	ref := latestRef
	if ref.Key, err = h.UnlockKey(ctx); err != nil {
		return err
	}
	opened, err := h.OpenSnapshot(ctx, ref)
	if err != nil {
		if m, _ := loadManifest(ctx, h, ref); m != nil {
			r.Latest = describeSnapshot(h.Kit(), m)
		}
		return err
	}
	r.Latest = describeSnapshot(h.Kit(), opened.Manifest)
	r.Latest.Opens = true
	r.Latest.ReplayedTo = opened.Replayed
	if opened.Break != nil {
		err = fmt.Errorf("the newest part of the shipped log cannot be used: %w", opened.Break)
	}
	return errors.Join(err, opened.Close())
}

func describeSnapshot(k *host.Kit, m *snapshot.Manifest) *KitSnapshot {
	s := &KitSnapshot{Name: m.Name, Hostname: m.Hostname}
	if m.Contents.Autolock {
		_, err := k.UnlockKey(m.Contents.KeyFingerprint)
		s.KeyFingerprint = m.Contents.KeyFingerprint
		s.KeyStored = err == nil
	}
	return s
}

func (r *KitReport) addSnapshots(ctx context.Context, h *host.Host, all map[snapshot.Name]snapshot.Loaded) {
	k := h.Kit()
	var revoked map[snapshot.Name]snapshot.Loaded
	if signers := k.Ledger.Revoked(); len(signers) > 0 {
		revoked, _ = loadSnapshots(ctx, h, signers)
	}
	r.MissingKeys = map[string][]snapshot.Name{}
	for _, name := range sortedByTime(all) {
		one := all[name]
		switch {
		case one.Err == nil:
			if s := describeSnapshot(k, one.Manifest); s.KeyFingerprint != "" && !s.KeyStored && k.Identities != nil {
				r.MissingKeys[s.KeyFingerprint] = append(r.MissingKeys[s.KeyFingerprint], name)
			}
		case !errors.Is(one.Err, snapshot.ErrUntrusted): // `snapshot verify` reports damage
		case revoked[name].Manifest != nil:
			r.Revoked++
		case r.Latest == nil || name.Time().After(r.Latest.Name.Time()):
			r.NewerUntrusted = append(r.NewerUntrusted, name)
		default:
			r.OlderUntrusted++
		}
	}
}

func sortedByTime(all map[snapshot.Name]snapshot.Loaded) []snapshot.Name {
	return slices.SortedFunc(maps.Keys(all), func(a, b snapshot.Name) int { return cmp.Or(a.Time().Compare(b.Time()), cmp.Compare(a, b)) })
}

// loadSnapshots reads the manifests of the kit's cluster. A manifest counts as loaded if any store has
// it with the signature of one of the signers.
func loadSnapshots(ctx context.Context, h *host.Host, signers []string) (all map[snapshot.Name]snapshot.Loaded, stores []KitStore) {
	all, k := map[snapshot.Name]snapshot.Loaded{}, h.Kit()
	for _, c := range h.StoreConfigs() {
		var names []snapshot.Name
		store, err := h.OpenMounted(c)
		if err == nil {
			names, err = snapshot.List(ctx, store, k.Cluster+"/")
		}
		inKit := host.IndexInKit(k.Stores, c) >= 0
		count := len(names)
		names = slices.DeleteFunc(names, func(n snapshot.Name) bool { return all[n].Manifest != nil })
		if err == nil {
			for _, one := range snapshot.LoadAll(ctx, store, names, signers) {
				all[one.Name] = one
				if errors.Is(one.Err, snapshot.ErrStore) && !errors.Is(one.Err, snapshot.ErrNotExist) {
					err = one.Err
				}
			}
		}
		stores = append(stores, KitStore{URL: c.URL, InKit: inKit, Snapshots: count, Error: errlist.Text(err)})
	}
	return all, stores
}
