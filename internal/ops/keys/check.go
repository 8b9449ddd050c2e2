package keys

import (
	"context"
	"errors"
	"io/fs"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Report shows whether an unlock key decrypts a source, and whether it is the current key.
type Report struct {
	Source      string         `json:"source"`
	Verdict     unlock.Verdict `json:"verdict"`
	Fingerprint string         `json:"fingerprint,omitempty"`
	Locked      bool           `json:"locked"`
	Opens       bool           `json:"opens"`
	ClusterID   string         `json:"cluster_id,omitempty"`
	// NodeKey is nil if only the manifest of a snapshot was read.
	NodeKey *NodeKey `json:"node_key,omitempty"`
	// Log is the key that the raft log of the source names.
	Log *Known `json:"log,omitempty"`
	// Swarm is the key of the running swarm. SwarmError explains why it is not known.
	Swarm      *Known `json:"swarm,omitempty"`
	SwarmError string `json:"swarm_error,omitempty"`
	// History is the newest key in this host's history of keys.
	History *Known `json:"history,omitempty"`
	// Known is the given key's entry in the history. Needs is the key that decrypts the source.
	Known *keyring.Entry `json:"known,omitempty"`
	Needs *Needs         `json:"needs,omitempty"`
	// SwarmHas is true if the given key is the swarm's.
	SwarmHas bool `json:"swarm_has"`

	newest *unlock.Known
}

// NodeKey holds the headers of a node key.
type NodeKey struct {
	KEKVersion    uint64 `json:"kek_version"`
	PendingDEK    bool   `json:"pending_dek"`
	NeedsRotation bool   `json:"needs_rotation"`
}

// Known is the swarm's unlock key according to one source.
type Known struct {
	Autolock    bool   `json:"autolock"`
	Fingerprint string `json:"fingerprint,omitempty"`
	Version     uint64 `json:"version"`
}

// Needs is the unlock key that decrypts a source, and the escrows that have it.
type Needs struct {
	Fingerprint string   `json:"fingerprint"`
	Escrows     []string `json:"escrows,omitempty"`
}

func newKnown(k *unlock.Known) *Known {
	if k == nil {
		return nil
	}
	return &Known{k.Fingerprint != "", k.Fingerprint, k.Version}
}

// Check compares this host's unlock key with a source. It writes nothing. It returns both a
// report and an error if only the log was unreadable.
func Check(ctx context.Context, h *host.Host, source host.Source) (*Report, error) {
	key, err := h.UnlockKey(ctx)
	if err != nil {
		return nil, err
	}
	if key.IsZero() && h.Kit() != nil {
		if key, err = keyOfKit(ctx, h, source); err != nil {
			return nil, err
		}
	}
	history, err := keyring.Load(h.Config.StateDir)
	if errors.Is(err, fs.ErrPermission) && (source.Dir != "" || source.Name != "") {
		h.Noticef("warning: the key is not compared with this host's earlier keys: %v", err)
		history = &keyring.History{}
	} else if err != nil {
		return nil, err
	}
	r := &Report{Fingerprint: key.Fingerprint()}
	inLog, logErr := r.readSource(ctx, h, source, key)
	if r.Source == "" {
		return nil, logErr
	}
	r.compareKey(ctx, h, key, inLog, history)
	return r, logErr
}

// keyOfKit returns the stored key that a source needs.
func keyOfKit(ctx context.Context, h *host.Host, source host.Source) (unlock.Key, error) {
	if source.Name == "" {
		dir, err := h.SourceDir(ctx, source.Dir)
		return h.KeyOfDir(dir, unlock.Key{}), err
	}
	m, err := loadManifest(ctx, h, source.SnapshotRef)
	if err != nil {
		return unlock.Key{}, err
	}
	return h.KeyChooser(unlock.Key{})(m)
}

// readSource reads the source, and returns the key that its log names.
func (r *Report) readSource(ctx context.Context, h *host.Host, source host.Source, key unlock.Key) (known *unlock.Known, err error) {
	name := "snapshot " + source.Name
	if source.Name == "" {
		if source.Dir, err = h.SourceDir(ctx, source.Dir); err != nil {
			return nil, err
		}
		name = source.Dir
	} else if len(source.Identities.Files) == 0 && (h.Kit() == nil || h.Kit().Identities == nil) {
		return nil, r.readManifest(ctx, h, source, key)
	}
	src, err := h.OpenSourceWithKey(ctx, source) // without the key, which may be wrong
	if err != nil {
		return nil, err
	}
	src.Key = key
	known, err = r.readFiles(src, name)
	return known, errors.Join(err, src.Close())
}

// loadManifest reads the first store or, with ref.Shipped, the store that reaches furthest.
func loadManifest(ctx context.Context, h *host.Host, ref host.SnapshotRef) (*snapshot.Manifest, error) {
	store, err := h.Store()
	if err != nil {
		return nil, err
	}
	if ref.Shipped {
		all, err := h.Candidates(ctx, ref.Name, ref.Latest, ref.At)
		if err != nil {
			return nil, err
		}
		store, ref.Latest = all[0].Store, all[0].Latest
	}
	found, err := h.FindSnapshot(ctx, store, ref.Name, ref.Latest, ref.At)
	if err != nil {
		return nil, err
	}
	trusted, err := h.TrustedSigners(ctx)
	if err != nil {
		return nil, err
	}
	m, _, err := snapshot.Load(ctx, store, found.Name, trusted)
	return m, err
}

func (r *Report) readManifest(ctx context.Context, h *host.Host, source host.Source, key unlock.Key) error {
	m, err := loadManifest(ctx, h, source.SnapshotRef)
	if err != nil {
		return err
	}
	c := m.Contents
	r.Source = "snapshot " + string(m.Name)
	r.Locked = c.Autolock
	r.ClusterID = c.ClusterID
	r.Opens = !c.Autolock || c.KeyFingerprint == key.Fingerprint()
	if c.Autolock {
		r.Needs = &Needs{Fingerprint: c.KeyFingerprint}
	}
	return nil
}

func (r *Report) readFiles(src *swarmdir.Source, name string) (*unlock.Known, error) {
	file, info, err := swarmdir.ReadNodeKey(src)
	if err != nil {
		return nil, err
	}
	_, err = unlock.OpenNodeKey(file, src.Key)
	if err != nil && !errors.Is(err, unlock.ErrWrongKey) && !errors.Is(err, unlock.ErrLocked) {
		return nil, err
	}
	r.Source, r.Locked, r.Opens, r.ClusterID = name, info.Locked, err == nil, swarmdir.ClusterID(src)
	r.NodeKey = &NodeKey{info.KEKVersion, info.HasPendingDEK, info.NeedsRotation}
	if !r.Opens {
		return nil, nil
	}
	return src.SwarmKey()
}

// compareKey compares the given key with the log, the running swarm and the history.
func (r *Report) compareKey(ctx context.Context, h *host.Host, key unlock.Key, inLog *unlock.Known, history *keyring.History) {
	var inSwarm *unlock.Known
	current, err := readSwarmKey(ctx, h, r.ClusterID)
	if err != nil {
		r.SwarmError = err.Error()
	} else {
		inSwarm = &current.known
	}
	noted := history.Newest(r.ClusterID)
	r.newest = unlock.Newest(inSwarm, inLog, noted)
	r.Log, r.Swarm, r.History = newKnown(inLog), newKnown(inSwarm), newKnown(noted)
	r.Known = history.Find(r.ClusterID, r.Fingerprint)
	r.SwarmHas = !key.IsZero() && r.newest != nil && r.newest.Fingerprint == r.Fingerprint
	r.Verdict = unlock.Judge(r.Locked, r.Opens, key, r.newest)
	r.findNeeds(history)
}

// findNeeds determines which key decrypts the source, if the given key does not.
func (r *Report) findNeeds(history *keyring.History) {
	if !r.Locked || r.Opens {
		r.Needs = nil
		return
	}
	if r.Needs == nil {
		if e := history.At(r.ClusterID, r.NodeKey.KEKVersion); e != nil && e.Fingerprint != r.Fingerprint {
			r.Needs = &Needs{Fingerprint: e.Fingerprint}
		}
	}
	if r.Needs == nil {
		return
	}
	if e := history.Find(r.ClusterID, r.Needs.Fingerprint); e != nil {
		r.Needs.Escrows = e.Escrows
	}
}
