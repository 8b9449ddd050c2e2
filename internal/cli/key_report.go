package cli

import (
	"context"
	"errors"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

type keyReport struct {
	Source      string         `json:"source"`
	Verdict     unlock.Verdict `json:"verdict"`
	Fingerprint string         `json:"fingerprint,omitempty"`
	Locked      bool           `json:"locked"`
	Opens       bool           `json:"opens"`
	ClusterID   string         `json:"cluster_id,omitempty"`
	// NodeKey is nil if only the manifest of a snapshot was read.
	NodeKey *jsonNodeKey `json:"node_key,omitempty"`
	// Log, Swarm and History are the swarm's key according to each of them.
	Log        *jsonKnown `json:"log,omitempty"`
	Swarm      *jsonKnown `json:"swarm,omitempty"`
	SwarmError string     `json:"swarm_error,omitempty"`
	History    *jsonKnown `json:"history,omitempty"`
	// Known is the given key's entry in the history. Needs is the key that opens the
	// source.
	Known *keyring.Entry `json:"known,omitempty"`
	Needs *jsonNeeds     `json:"needs,omitempty"`
	// SwarmHas is true if the given key is the swarm's.
	SwarmHas bool `json:"swarm_has"`

	newest *unlock.Known
}

type jsonNodeKey struct {
	KEKVersion    uint64 `json:"kek_version"`
	PendingDEK    bool   `json:"pending_dek"`
	NeedsRotation bool   `json:"needs_rotation"`
}

type jsonKnown struct {
	Autolock    bool   `json:"autolock"`
	Fingerprint string `json:"fingerprint,omitempty"`
	Version     uint64 `json:"version"`
}

type jsonNeeds struct {
	Fingerprint string   `json:"fingerprint"`
	Escrows     []string `json:"escrows,omitempty"`
}

func newJSONKnown(k *unlock.Known) *jsonKnown {
	if k == nil {
		return nil
	}
	return &jsonKnown{k.Fingerprint != "", k.Fingerprint, k.Version}
}

// newKeyReport returns both a report and an error if only the log was unreadable.
func newKeyReport(ctx context.Context, o *sourceOptions) (*keyReport, error) {
	cfg, err := o.Load()
	if err != nil {
		return nil, err
	}
	key, err := o.keyOptions.Read(ctx, cfg)
	if err != nil {
		return nil, err
	}
	history, err := keyring.Load(cfg.StateDir)
	if err != nil {
		return nil, err
	}
	r := &keyReport{Fingerprint: key.Fingerprint()}
	inLog, logErr := r.readSource(ctx, o, cfg, key)
	if r.Source == "" {
		return nil, logErr
	}
	r.compareKey(ctx, o.dockerHostOptions.Resolve(cfg), key, inLog, history)
	return r, logErr
}

// readSource reads the source, and returns the key that its log names.
func (r *keyReport) readSource(ctx context.Context, o *sourceOptions, cfg config.Config, key unlock.Key) (*unlock.Known, error) {
	if o.snapshot != "" && len(o.Files) == 0 {
		return nil, r.readManifest(ctx, o, cfg, key)
	}
	src, name, err := openUnproven(ctx, o, cfg)
	if err != nil {
		return nil, err
	}
	src.Key = key
	known, err := r.readFiles(src, name)
	return known, closeAfter(src, err)
}

// openUnproven opens a source even if the given key does not open its node key.
func openUnproven(ctx context.Context, o *sourceOptions, cfg config.Config) (src *swarmdir.Source, name string, err error) {
	if o.snapshot != "" {
		src, err = o.openSnapshot(ctx, cfg, unlock.Key{})
		return src, "snapshot " + o.snapshot, err
	}
	at := *o
	if at.dir, err = thisDir(ctx, cfg, o.dockerHostOptions.Resolve(cfg), o.dir); err != nil {
		return nil, "", err
	}
	src, err = at.openSource(ctx)
	return src, at.dir, err
}

func (r *keyReport) readManifest(ctx context.Context, o *sourceOptions, cfg config.Config, key unlock.Key) error {
	store, err := o.storeOptions.Open(cfg)
	if err != nil {
		return err
	}
	found, err := o.latestOptions.Find(ctx, cfg, store, o.snapshot)
	if err != nil {
		return err
	}
	trusted, err := host.TrustedSigners(cfg)
	if err != nil {
		return err
	}
	m, _, err := snapshot.Load(ctx, store, found.Name, trusted)
	if err != nil {
		return err
	}
	c := m.Contents
	r.Source, r.Locked, r.ClusterID = "snapshot "+string(found.Name), c.Autolock, c.ClusterID
	r.Opens = !c.Autolock || c.KeyFingerprint == key.Fingerprint()
	if c.Autolock {
		r.Needs = &jsonNeeds{Fingerprint: c.KeyFingerprint}
	}
	return nil
}

func (r *keyReport) readFiles(src *swarmdir.Source, name string) (*unlock.Known, error) {
	file, info, err := swarmdir.ReadNodeKey(src)
	if err != nil {
		return nil, err
	}
	_, err = unlock.OpenNodeKey(file, src.Key)
	if err != nil && !errors.Is(err, unlock.ErrWrongKey) && !errors.Is(err, unlock.ErrLocked) {
		return nil, err
	}
	r.Source, r.Locked, r.Opens, r.ClusterID = name, info.Locked, err == nil, swarmdir.ClusterID(src)
	r.NodeKey = &jsonNodeKey{info.KEKVersion, info.HasPendingDEK, info.NeedsRotation}
	if !r.Opens {
		return nil, nil
	}
	return src.SwarmKey()
}

// compareKey compares the given key with the log, the running swarm and the history.
func (r *keyReport) compareKey(ctx context.Context, host string, key unlock.Key, inLog *unlock.Known, history *keyring.History) {
	var inSwarm *unlock.Known
	living, err := readSwarmKey(ctx, host, r.ClusterID)
	if err != nil {
		r.SwarmError = err.Error()
	} else {
		inSwarm = &living.known
	}
	noted := history.Newest(r.ClusterID)
	r.newest = unlock.Newest(inSwarm, inLog, noted)
	r.Log, r.Swarm, r.History = newJSONKnown(inLog), newJSONKnown(inSwarm), newJSONKnown(noted)
	r.Known = history.Find(r.ClusterID, r.Fingerprint)
	r.SwarmHas = !key.IsZero() && r.newest != nil && r.newest.Fingerprint == r.Fingerprint
	r.Verdict = unlock.Judge(r.Locked, r.Opens, key, r.newest)
	r.findNeeds(history)
}

// findNeeds finds out which key opens the source, if the given one does not.
func (r *keyReport) findNeeds(history *keyring.History) {
	if !r.Locked || r.Opens {
		r.Needs = nil
		return
	}
	if r.Needs == nil {
		if e := history.At(r.ClusterID, r.NodeKey.KEKVersion); e != nil && e.Fingerprint != r.Fingerprint {
			r.Needs = &jsonNeeds{Fingerprint: e.Fingerprint}
		}
	}
	if r.Needs == nil {
		return
	}
	if e := history.Find(r.ClusterID, r.Needs.Fingerprint); e != nil {
		r.Needs.Escrows = e.Escrows
	}
}
