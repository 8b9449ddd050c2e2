// Package keyring stores and changes the unlock keys of a swarm: it escrows them, records their
// fingerprints, rotates them, and unlocks managers.
//
// A swarm discards its unlock key when it gets a new one. But managers that were down meanwhile, and
// all older snapshots, still need the old key. So each key is saved before anything else can fail, and
// a history in the state directory records which fingerprint was valid when. The history contains no
// keys.
package keyring

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	historyFile    = "unlock-keys.json"
	historyVersion = 1
)

// History is STATE_DIR/unlock-keys.json: the unlock keys that were seen here, by
// fingerprint, oldest first.
type History struct {
	Format int     `json:"format"`
	Keys   []Entry `json:"keys"`
	// Rotating is set while a rotation is unfinished.
	Rotating *Rotating `json:"rotating,omitempty"`
}

// Entry is one key of one swarm.
type Entry struct {
	ClusterID   string `json:"cluster_id"`
	Fingerprint string `json:"fingerprint"`
	// Version is the earliest known Cluster.Meta.Version.Index at which the swarm had the key. Node
	// keys store it as kek-version.
	Version   uint64    `json:"version"`
	FirstSeen time.Time `json:"first_seen"`
	// Made is true if a rotation on this host made the key.
	Made bool `json:"made,omitempty"`
	// Rotated is when another key was seen in its place.
	Rotated time.Time `json:"rotated,omitzero"`
	// Escrows are the files with an encrypted copy of the key.
	Escrows []string `json:"escrows,omitempty"`
	// Copied is when the operator confirmed that a copy is kept off the managers.
	Copied time.Time `json:"copied,omitzero"`
}

// Rotating records that the rotation of a key was started. Version is the cluster's version before the
// rotation.
type Rotating struct {
	ClusterID string    `json:"cluster_id"`
	From      string    `json:"from"`
	Version   uint64    `json:"version"`
	Begun     time.Time `json:"begun"`
}

// Load reads the history of a state directory. Without one it returns an empty
// history.
func Load(stateDir string) (*History, error) {
	path := filepath.Join(stateDir, historyFile)
	h, err := durable.ReadJSON[History](path, "unlock key history")
	if err != nil {
		return nil, err
	}
	if h == nil {
		return &History{Format: historyVersion}, nil
	}
	if h.Format != historyVersion {
		return nil, fmt.Errorf("read unlock key history %s: format %d, expected %d", path, h.Format, historyVersion)
	}
	return h, nil
}

// Save writes the history durably.
func (h *History) Save(stateDir string) error {
	data, err := json.MarshalIndent(h, "", "  ")
	if err != nil {
		return err
	}
	if err := durable.MkdirAll(stateDir); err != nil {
		return fmt.Errorf("create state directory: %w", err)
	}
	if err := durable.WriteFile(filepath.Join(stateDir, historyFile), append(data, '\n'), 0o600); err != nil {
		return fmt.Errorf("write unlock key history: %w", err)
	}
	return nil
}

// Find returns the entry of a key, nil if it was never seen. The result is valid
// until the next Note.
func (h *History) Find(clusterID, fingerprint string) *Entry {
	for i := range h.Keys {
		if e := &h.Keys[i]; e.ClusterID == clusterID && e.Fingerprint == fingerprint {
			return e
		}
	}
	return nil
}

// Note records that the swarm has the key now, and had it at version.
func (h *History) Note(clusterID, fingerprint string, version uint64, now time.Time) *Entry {
	now = now.UTC().Truncate(time.Second)
	for i := range h.Keys {
		if e := &h.Keys[i]; e.ClusterID == clusterID && e.Fingerprint != fingerprint && e.Rotated.IsZero() {
			e.Rotated = now
		}
	}
	if e := h.Find(clusterID, fingerprint); e != nil {
		e.Version = min(e.Version, version)
		e.Rotated = time.Time{}
		return e
	}
	h.Keys = append(h.Keys, Entry{ClusterID: clusterID, Fingerprint: fingerprint, Version: version, FirstSeen: now})
	return &h.Keys[len(h.Keys)-1]
}

// NoteOld records a key without changing which key is current. Only the first key recorded for a swarm
// becomes its current key.
func (h *History) NoteOld(clusterID, fingerprint string, version uint64, now time.Time) *Entry {
	if h.Newest(clusterID) == nil {
		return h.Note(clusterID, fingerprint, version, now)
	}
	e := Entry{ClusterID: clusterID, Fingerprint: fingerprint, Version: version, FirstSeen: now.UTC().Truncate(time.Second)}
	e.Rotated = e.FirstSeen
	h.Keys = append(h.Keys, e)
	return &h.Keys[len(h.Keys)-1]
}

// Newest returns the last known key of the swarm, nil if there is none.
func (h *History) Newest(clusterID string) *unlock.Known {
	for _, e := range slices.Backward(h.Keys) {
		if e.ClusterID == clusterID && e.Rotated.IsZero() {
			return &unlock.Known{Fingerprint: e.Fingerprint, Version: e.Version}
		}
	}
	return nil
}

// At returns the key that locks a node key with that kek-version. It returns nil if the history is
// inconclusive: it does not go back far enough, or somebody else may have rotated the key between two
// known keys.
func (h *History) At(clusterID string, kekVersion uint64) *Entry {
	var at, next *Entry
	for i := range h.Keys {
		e := &h.Keys[i]
		switch {
		case e.ClusterID != clusterID:
		case e.Version <= kekVersion && (at == nil || e.Version >= at.Version):
			at = e
		case e.Version > kekVersion && (next == nil || e.Version < next.Version):
			next = e
		}
	}
	if at != nil && (at.Version == kekVersion || (next != nil && next.Made)) {
		return at
	}
	return nil
}

// Escrowed records a file with an encrypted copy of the key.
func (e *Entry) Escrowed(path string) {
	if !slices.Contains(e.Escrows, path) {
		e.Escrows = append(e.Escrows, path)
	}
}
