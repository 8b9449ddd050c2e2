package nodetest

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// History writes further backups into a repository, far faster than restic.
type History struct {
	t          testing.TB
	signingKey string
	masterKey  []byte
	originals  map[string]map[string]any // the restic snapshots by ID
}

// NewHistory opens the repository of a backup, which the node with this state directory has made.
func NewHistory(t testing.TB, b *volumes.Backup, stateDir, signingKey string) *History {
	backend, err := host.ResticBackend(b.Store)
	require.NoError(t, err)
	flags := []string{"--no-cache", "--repo", backend.URL + "/" + b.Repository, "--password-file", filepath.Join(stateDir, "volume.key")}
	query := func(answer any, args ...string) {
		cmd := exec.Command("restic", slices.Concat(flags, args)...)
		cmd.Env = append(os.Environ(), backend.Env...)
		out, err := cmd.Output()
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(out, answer))
	}
	var master struct {
		Encrypt []byte
		MAC     struct{ K, R []byte }
	}
	query(&master, "cat", "masterkey")
	var all []map[string]any
	query(&all, "snapshots", "--json")
	h := &History{t, signingKey, slices.Concat(master.Encrypt, master.MAC.K, master.MAC.R), map[string]map[string]any{}}
	for _, s := range all {
		h.originals[fmt.Sprint(s["id"])] = s
		delete(s, "id")
		delete(s, "short_id")
	}
	return h
}

// Repeat copies a backup of one mount to earlier times, six hours apart. It changes b.
func (h *History) Repeat(b *volumes.Backup, times int) {
	original := b.Parts[0]
	for range times {
		b.Started = b.Started.Add(-6 * time.Hour)
		b.Finished = b.Started
		b.Parts[0].Snapshot = h.copySnapshot(b, original.Snapshot)
		if original.ChangesSnapshot != "" {
			b.Parts[0].ChangesSnapshot = h.copySnapshot(b, original.ChangesSnapshot)
		}
		require.NoError(h.t, volumes.Put(h.t.Context(), b.Store, b, h.signingKey))
	}
}

// copySnapshot stores a restic snapshot again with the time of a backup, and returns the ID of the copy.
func (h *History) copySnapshot(b *volumes.Backup, original string) string {
	s := h.originals[original]
	s["time"] = b.Started
	data := encrypt(h.masterKey, s)
	id := fmt.Sprintf("%x", sha256.Sum256(data))
	require.NoError(h.t, b.Store.Put(h.t.Context(), b.Repository+"/snapshots/"+id, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}))
	return id
}
