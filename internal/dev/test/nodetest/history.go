package nodetest

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// History writes further restic snapshots into a repository, far faster than restic.
type History struct {
	t          testing.TB
	store      snapshot.Store
	repository string
	key        []byte
	originals  map[string]map[string]any // by ID
}

// NewHistory takes a function that returns the output of restic for the repository.
func NewHistory(t testing.TB, store snapshot.Store, repository string, restic func(args ...string) []byte) *History {
	var master struct {
		Encrypt []byte
		MAC     struct{ K, R []byte }
	}
	require.NoError(t, json.Unmarshal(restic("cat", "masterkey"), &master))
	var all []map[string]any
	require.NoError(t, json.Unmarshal(restic("snapshots", "--json"), &all))
	h := &History{t, store, repository, slices.Concat(master.Encrypt, master.MAC.K, master.MAC.R), map[string]map[string]any{}}
	for _, s := range all {
		h.originals[fmt.Sprint(s["id"])] = s
		delete(s, "id")
		delete(s, "short_id")
	}
	return h
}

// Repeat stores a snapshot again with another time, and returns the new ID.
func (h *History) Repeat(id string, at time.Time) string {
	s := h.originals[id]
	s["time"] = at
	data := encrypt(h.key, s)
	newID := fmt.Sprintf("%x", sha256.Sum256(data))
	require.NoError(h.t, h.store.Put(h.t.Context(), h.repository+"/snapshots/"+newID, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}))
	return newID
}
