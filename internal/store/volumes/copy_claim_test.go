package volumes

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// move is a copy of one backup into an empty directory.
type move struct {
	*manager
	CopyOptions
	target, repository string
}

func newMove(t *testing.T) *move {
	m := &move{manager: newManager(t, t.TempDir()), target: t.TempDir()}
	m.repository = m.put(day).Repository
	require.WriteFile(t, filepath.Join(m.dir, m.repository, "config"), "config of the source")
	m.CopyOptions = CopyOptions{From: file.New(m.dir), To: file.New(m.target), Cluster: "c", Signer: func() (string, error) { return m.signer, nil }}
	return m
}

func (m *move) writeConfigOfNode() {
	require.WriteFile(m.T, filepath.Join(m.target, m.repository, "config"), "config of the node")
}

func (m *move) wantError(text string) {
	m.Helper()
	if _, err := Copy(m.Context(), m.CopyOptions); err == nil || !strings.Contains(err.Error(), text) {
		m.Fatalf("got %v, want %q", err, text)
	}
}

// wantCopies runs the copy, and returns the path of the config that the copied backups use.
func (m *move) wantCopies(want int) string {
	m.Helper()
	_, err := Copy(m.Context(), m.CopyOptions)
	require.NoError(m, err)
	all, err := newManager(m.T, m.target).index().All(m.Context(), "")
	if err != nil || len(all) != want {
		m.Fatalf("the target has %d backups, want %d: %v", len(all), want, err)
	}
	path := filepath.Join(m.target, all[0].Repository, "config")
	if config, err := os.ReadFile(path); string(config) != "config of the source" || all[0].Damaged {
		m.Fatalf("the copy has the config %q, and is damaged: %t: %v", config, all[0].Damaged, err)
	}
	return path
}

func TestCopyWithoutSignerWritesNothing(t *testing.T) {
	m := newMove(t)
	m.writeConfigOfNode()
	m.Signer = func() (string, error) { return "", errors.New("not trusted") }
	m.wantError("not trusted")
	if objects, err := list(t.Context(), m.To, ""); len(objects) != 1 {
		t.Errorf("the target has %v, want only the node's config: %v", objects, err)
	}
}

func TestCopyWithDamagedConfig(t *testing.T) {
	m := newMove(t)
	m.writeConfigOfNode()
	config := m.wantCopies(1)
	require.WriteFile(t, config, "damaged")
	m.put(day.Add(time.Hour))
	m.wantError(strings.TrimPrefix(config, m.target+"/") + ": it differs from the config in the source, so it is damaged. Delete that object")
	require.NoError(t, os.Remove(config))
	m.wantCopies(2)
}

// overwritingStore is a fake for a store without conditional writes, in which a node replaces the config during a copy.
type overwritingStore struct {
	snapshot.Store
	overwrite func()
}

func (s overwritingStore) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	if strings.Contains(name, "/snapshots/") {
		s.overwrite()
	}
	return s.Store.Put(ctx, name, write)
}

func TestCopyWithOverwrittenConfig(t *testing.T) {
	m := newMove(t)
	m.To = overwritingStore{m.To, m.writeConfigOfNode}
	m.wantError("a node has replaced it during the copy. Run the command again")
	m.wantCopies(1)
}
