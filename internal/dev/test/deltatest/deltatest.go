// Package deltatest stores snapshots and deltas of a swarm directory at exact log positions, which a
// test cannot choose with a shipper.
package deltatest

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Writer writes for one manager. Any error fails the test.
type Writer struct {
	Dir          string
	Key          unlock.Key
	Store        snapshot.Store
	IdentityFile string
	Identities   *snapshot.Identities
	Recipients   *snapshot.Recipients
	Signer       string
	Verifier     string
	// Timeline, if set, is the timeline of subsequent snapshots and deltas.
	Timeline *snapshot.Timeline

	t testing.TB
}

// New makes keys and a directory store for the swarm directory dir.
func New(t testing.TB, dir string) *Writer {
	t.Helper()
	w := &Writer{t: t, Dir: dir, Store: file.New(t.TempDir()), IdentityFile: filepath.Join(t.TempDir(), "identity.txt")}
	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(w.IdentityFile, []byte(identity+"\n"), 0o600))
	w.Identities, err = snapshot.OpenIdentities(strings.NewReader(identity), nil)
	require.NoError(t, err)
	w.Recipients, err = snapshot.ParseRecipients([]string{recipient})
	require.NoError(t, err)
	w.Signer, w.Verifier, err = snapshot.GenerateSigner("swarmdr/test")
	require.NoError(t, err)
	return w
}

// Backup stores a snapshot.
func (w *Writer) Backup() *snapshot.Manifest {
	w.t.Helper()
	o := snapshot.BackupOptions{
		Dir: w.Dir, ScratchDir: w.t.TempDir(), Mode: snapshot.Hot, Key: w.Key, Store: w.Store, Recipients: w.Recipients, Signer: w.Signer,
	}
	if w.Timeline != nil {
		o.Identify = func(_ context.Context, _ *snapshot.VerifiedDir, m *snapshot.Manifest) error {
			m.Timeline = w.Timeline
			return nil
		}
	}
	m, err := snapshot.Backup(w.t.Context(), o)
	require.NoError(w.t, err)
	return m
}

// Log opens the log as it is now.
func (w *Writer) Log() *raftlog.Log {
	w.t.Helper()
	log, err := (&swarmdir.Source{FS: os.DirFS(w.Dir), Key: w.Key}).Log()
	require.NoError(w.t, err)
	return log
}

// Sealer returns a delta.Sealer whose signer the manager's node key has signed.
func (w *Writer) Sealer(cluster string) *delta.Sealer {
	w.t.Helper()
	s, err := delta.NewSealer(cluster, "node", w.Recipients, w.Signer)
	require.NoError(w.t, err)
	cert, err := os.ReadFile(filepath.Join(w.Dir, nodecert.CertFile))
	require.NoError(w.t, err)
	key, err := snapshot.OpenNodeKey(os.DirFS(w.Dir), w.Key)
	require.NoError(w.t, err)
	require.NoError(w.t, s.Endorse(cert, key))
	return s
}

// Batch returns the entries after an index.
func (w *Writer) Batch(after uint64) (b delta.Batch) {
	w.t.Helper()
	if w.Timeline != nil {
		b.Timeline = w.Timeline.ID
	}
	for e, err := range w.Log().PlainEntries(after) {
		require.NoError(w.t, err)
		if e.Index == after {
			b.Prev = delta.PointOf(e)
		} else {
			b.Entries = append(b.Entries, e)
		}
	}
	return b
}

// Put stores a delta.
func (w *Writer) Put(s *delta.Sealer, b delta.Batch) delta.Name {
	w.t.Helper()
	name, object, err := s.Seal(b)
	require.NoError(w.t, err)
	require.NoError(w.t, delta.Put(w.t.Context(), w.Store, name, object))
	return name
}

// Ship stores the entries after an index as one delta.
func (w *Writer) Ship(after uint64) delta.Name {
	w.t.Helper()
	return w.Put(w.Sealer(swarmdir.ClusterID(os.DirFS(w.Dir))), w.Batch(after))
}

// Remove deletes a delta and returns its bytes.
func (w *Writer) Remove(name delta.Name) []byte {
	w.t.Helper()
	r, err := w.Store.Get(w.t.Context(), name.String())
	require.NoError(w.t, err)
	defer r.Close()
	object, err := io.ReadAll(r)
	require.NoError(w.t, err)
	require.NoError(w.t, w.Store.Delete(w.t.Context(), name.String()))
	return object
}

// Damage flips a bit of a stored delta.
func (w *Writer) Damage(name delta.Name) {
	w.t.Helper()
	object := w.Remove(name)
	object[len(object)-1] ^= 1
	require.NoError(w.t, delta.Put(w.t.Context(), w.Store, name, object))
}
