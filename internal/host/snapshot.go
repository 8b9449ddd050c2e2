package host

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Latest selects the cluster whose latest snapshot is used, by its ID or by a swarm directory. The
// default is the only cluster in the store, or this host's cluster. Timeline is optional; see
// delta.History.Choose.
type Latest struct{ Cluster, Dir, Timeline string }

// FindSnapshot finds a snapshot by its name, or the latest one of the timeline that contains the point
// in time at. It logs any warnings about the choice.
func (h *Host) FindSnapshot(ctx context.Context, store snapshot.Store, name string, of Latest, at delta.PointInTime) (snapshot.Found, error) {
	o, err := h.findOptions(ctx, of)
	if err != nil {
		return snapshot.Found{}, err
	}
	found, err := delta.FindPoint(ctx, store, name, at, o)
	for _, note := range found.Notes {
		slog.Warn(note)
	}
	return found, err
}

// FindPoint returns the snapshot of a point from the first store that has it, or "". cluster may be empty.
func (h *Host) FindPoint(ctx context.Context, point, cluster string) (snapshot.Name, error) {
	if len(h.StoreConfigs()) == 0 {
		return "", nil
	}
	o, err := h.findOptions(ctx, Latest{Cluster: cluster})
	if err != nil {
		return "", err
	}
	stores, failed := h.Stores()
	for _, store := range stores {
		name, err := snapshot.FindPoint(ctx, store, point, o)
		if name != "" {
			return name, nil
		}
		failed = errors.Join(failed, err)
	}
	return "", failed
}

func (h *Host) findOptions(ctx context.Context, of Latest) (o snapshot.FindOptions, err error) {
	o = snapshot.FindOptions{Cluster: of.Cluster, Timeline: of.Timeline, Now: time.Now()}
	o.Here = sync.OnceValue(func() string {
		if of.Dir != "" {
			return h.clusterForLatest(ctx, swarmdir.ClusterID(os.DirFS(of.Dir)))
		}
		return h.clusterForLatest(ctx, h.ClusterID(ctx))
	})
	if k := h.Kit(); k != nil {
		o.Cluster = cmp.Or(o.Cluster, k.Cluster)
	}
	o.Trusted, err = h.TrustedSigners(ctx)
	return o, err
}

// ClusterID returns the ID of this host's cluster, or "" if it is not known. It queries the dockerd of
// the environment or the configuration, even if the options name another.
func (h *Host) ClusterID(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	local := New(h.Config, Options{})
	defer local.Close()
	dir, err := local.SwarmDir(ctx)
	if err != nil {
		return ""
	}
	return swarmdir.ClusterID(os.DirFS(dir))
}

// SnapshotRef names a snapshot and the keys that decrypt it.
type SnapshotRef struct {
	Name       string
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
	Candidate
	Choice []string // warnings about the choice
}

// OpenSnapshot fetches a snapshot from the first store or, with r.Shipped, from the store that reaches
// furthest. Close it when done.
func (h *Host) OpenSnapshot(ctx context.Context, r SnapshotRef) (*OpenedSnapshot, error) {
	reader, err := h.reader(ctx, r)
	if err != nil {
		return nil, err
	}
	return h.OpenFurthest(ctx, *reader, r)
}

// HasForks reports whether the store of a snapshot may have a timeline other than the initial one of
// its cluster. An index alone is then not enough to identify a point in time.
func (h *Host) HasForks(ctx context.Context, s *OpenedSnapshot) bool {
	if s.Manifest.Timeline != nil {
		return true
	}
	trusted, err := h.TrustedSigners(ctx)
	if err != nil {
		return true
	}
	history, err := delta.ReadHistory(ctx, s.Store, s.Manifest.Name.Cluster(), delta.HistoryOptions{Trusted: trusted, Now: time.Now(), Period: delta.AllTime})
	return err != nil || len(history.Timelines) > 1
}

// HistoryReader returns a reader of a store that is up to date, and the ID of the cluster that r
// selects.
func (h *Host) HistoryReader(ctx context.Context, r SnapshotRef) (reader *pitr.Reader, cluster string, err error) {
	if reader, err = h.reader(ctx, r); err != nil {
		return nil, "", err
	}
	c, err := h.historyStore(ctx, r.Latest)
	if err != nil {
		return nil, "", err
	}
	reader.Store = c.Store
	o, err := h.findOptions(ctx, Latest{Cluster: c.Latest.Cluster, Dir: r.Latest.Dir})
	if err != nil {
		return nil, "", err
	}
	found, err := snapshot.Find(ctx, reader.Store, r.Name, o)
	return reader, found.Name.Cluster(), err
}

func (h *Host) reader(ctx context.Context, r SnapshotRef) (reader *pitr.Reader, err error) {
	reader = &pitr.Reader{Key: h.KeyChooser(r.Key), AnySigner: r.AnySigner, ScratchDir: os.TempDir()}
	if reader.Identities, err = h.Identities(r.Identities); err != nil {
		return nil, err
	}
	if reader.Identities == nil {
		return nil, KeyError{ErrNoIdentity}
	}
	reader.Trusted, err = h.TrustedSigners(ctx)
	return reader, err
}

// KeyChooser returns the unlock key for each snapshot: the given one, or else the one that the kit
// finds. It refuses a wrong key before anything is fetched. Without a key and a kit, it returns the
// zero key.
func (h *Host) KeyChooser(given unlock.Key) func(*snapshot.Manifest) (unlock.Key, error) {
	return func(m *snapshot.Manifest) (unlock.Key, error) {
		keys := UnlockKeys{kit: h.kit}
		if !given.IsZero() {
			keys.given = append(keys.given, given)
		}
		key, err := keys.ForManifest(m)
		if !m.Contents.Autolock || (given.IsZero() && h.Kit() == nil && err != nil) {
			return given, nil //nolint:nilerr // without a key, the caller decides whether it needs one
		}
		return key, err
	}
}

// ErrUnauthenticated is returned by CheckOrigin.
var ErrUnauthenticated = errors.New("the snapshot cannot be authenticated")

// CheckOrigin refuses a snapshot that somebody with access to the bucket alone may
// have forged. If signers are trusted, loading the manifest has checked them.
// Otherwise the snapshot must be signed by this host, or locked with the unlock key.
func (h *Host) CheckOrigin(ctx context.Context, s *OpenedSnapshot, key unlock.Key) error {
	if len(h.Config.TrustedSigners) > 0 {
		return nil
	}
	if locked, err := isLogLocked(s, key); err != nil || locked {
		return err
	}
	own, err := textfile.Read(h.VerifierFile())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read own verifier: %w", err)
	}
	if err == nil {
		_, _, err = snapshot.Load(ctx, s.Store, s.Manifest.Name, []string{string(bytes.TrimSpace(own))})
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, snapshot.ErrUntrusted) {
		return fmt.Errorf("%s: %w: another manager created it, and it is not protected by an unlock key", s.Manifest.Name, ErrUnauthenticated)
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
