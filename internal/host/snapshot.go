package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Latest says whose latest snapshot is meant: that of a cluster by its ID, or that
// of the cluster in a swarm directory. Without either it is the only cluster in the
// store, or that of this host.
type Latest struct{ Cluster, Dir string }

// Find finds a snapshot by its name, or the latest. It logs what there is to know of
// the choice.
func (l *Latest) Find(ctx context.Context, cfg config.Config, store snapshot.Store, ref string) (snapshot.Found, error) {
	trusted, err := TrustedSigners(cfg)
	if err != nil {
		return snapshot.Found{}, err
	}
	found, err := snapshot.Find(ctx, store, ref, snapshot.FindOptions{
		Cluster: l.Cluster, Trusted: trusted, Now: time.Now(),
		Here: func() string { return l.ClusterHere(ctx, cfg) },
	})
	for _, note := range found.Notes {
		slog.Warn(note)
	}
	return found, err
}

// clusterLimit limits how long the daemon may take to name its directory.
const clusterLimit = 5 * time.Second

// ClusterHere returns the ID of this host's cluster, or "" if it is not known.
func (l *Latest) ClusterHere(ctx context.Context, cfg config.Config) string {
	if l.Dir != "" {
		return swarmdir.ClusterID(os.DirFS(l.Dir))
	}
	ctx, cancel := context.WithTimeout(ctx, clusterLimit)
	defer cancel()
	dir, err := SwarmDir(ctx, cfg, (&DockerURL{}).Resolve(cfg))
	if err != nil {
		return ""
	}
	return swarmdir.ClusterID(os.DirFS(dir))
}

// SnapshotRef names a snapshot, and what opens it.
type SnapshotRef struct {
	Name       string
	Stores     Stores
	Identities Identities
	Latest     Latest
	Key        unlock.Key
	// Shipped adds the shipped entries. See pitr.Target and pitr.Reader for the rest.
	Shipped, Directory, AnySigner bool
	At                            delta.PointInTime
}

// OpenedSnapshot is a snapshot, with the store where it was found.
type OpenedSnapshot struct {
	*pitr.Opened
	Store  snapshot.Store
	Choice []string // what there is to know of the choice
}

// Open fetches a snapshot. Close it when done.
func (r *SnapshotRef) Open(ctx context.Context, cfg config.Config) (*OpenedSnapshot, error) {
	found, err := r.Find(ctx, cfg)
	if err != nil {
		return nil, err
	}
	opened, err := found.Reader.Open(ctx, pitr.Target{Snapshot: found.Manifest, Latest: r.Shipped && r.Name == snapshot.Latest, At: r.At, Directory: r.Directory})
	if err != nil {
		return nil, err
	}
	return &OpenedSnapshot{opened, found.Reader.Store, found.Notes}, nil
}

// FoundSnapshot is a snapshot that is not fetched yet, and what opens it.
type FoundSnapshot struct {
	Manifest *snapshot.Manifest
	Reader   *pitr.Reader
	Notes    []string // what there is to know of the choice
}

// Find reads the manifest of the snapshot.
func (r *SnapshotRef) Find(ctx context.Context, cfg config.Config) (*FoundSnapshot, error) {
	ids, err := r.Identities.Read()
	if err != nil {
		return nil, err
	}
	if ids == nil {
		return nil, KeyError{ErrNoIdentity}
	}
	store, err := r.Stores.Open(cfg)
	if err != nil {
		return nil, err
	}
	found, err := r.Latest.Find(ctx, cfg, store, r.Name)
	if err != nil {
		return nil, err
	}
	trusted, err := TrustedSigners(cfg)
	if err != nil {
		return nil, err
	}
	m, _, err := snapshot.Load(ctx, store, found.Name, trusted)
	if err != nil {
		return nil, err
	}
	reader := &pitr.Reader{Store: store, Identities: ids, Key: OneKey(r.Key), Trusted: trusted, AnySigner: r.AnySigner, ScratchDir: os.TempDir()}
	return &FoundSnapshot{m, reader, found.Notes}, nil
}

// OneKey offers the same unlock key for each snapshot, see CheckKey.
func OneKey(key unlock.Key) func(*snapshot.Manifest) (unlock.Key, error) {
	return func(m *snapshot.Manifest) (unlock.Key, error) { return key, CheckKey(m, key) }
}

// CheckKey refuses an unlock key that does not open the snapshot, before anything is
// fetched.
func CheckKey(m *snapshot.Manifest, key unlock.Key) error {
	c := m.Contents
	if !c.Autolock || key.IsZero() || c.KeyFingerprint == key.Fingerprint() {
		return nil
	}
	return fmt.Errorf("%s needs the unlock key %s, the given one is %s: %w", m.Name, c.KeyFingerprint, key.Fingerprint(), unlock.ErrWrongKey)
}

// ErrUnvouched is returned by CheckOrigin.
var ErrUnvouched = errors.New("nobody vouches for this snapshot")

// CheckOrigin refuses a snapshot that somebody with access to the bucket alone may
// have planted. If signers are trusted, loading the manifest has checked them.
// Otherwise this host vouches for its own snapshots, and the unlock key for those
// that it locks.
func (s *OpenedSnapshot) CheckOrigin(ctx context.Context, cfg config.Config, key unlock.Key) error {
	if len(cfg.TrustedSigners) > 0 {
		return nil
	}
	if locked, err := isLogLocked(s, key); err != nil || locked {
		return err
	}
	own, err := textfile.Read(VerifierFile(cfg))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read own verifier: %w", err)
	}
	if err == nil {
		_, _, err = snapshot.Load(ctx, s.Store, s.Manifest.Name, []string{string(bytes.TrimSpace(own))})
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, snapshot.ErrUntrusted) {
		return fmt.Errorf("%s: %w: another manager made it, and no unlock key locks it", s.Manifest.Name, ErrUnvouched)
	}
	return err
}

// isLogLocked reports whether only a holder of the unlock key can have written the log. A
// locked node key alone does not show that: it may be a copy from an old disk.
func isLogLocked(fsys fs.FS, key unlock.Key) (bool, error) {
	node, err := snapshot.OpenNodeKey(fsys, key)
	if err != nil || !node.DEKsLocked() {
		return false, err
	}
	log, err := raftlog.OpenDamaged(fsys, nil)
	return err == nil && !log.Unencrypted(), err
}
