package durable_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

type record struct {
	Step int `json:"step"`
}

func TestJSONRoundTrip(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.json")
	if got, err := durable.ReadJSON[record](path, "record"); got != nil || err != nil {
		t.Errorf("a missing file: got %v and %v, want neither", got, err)
	}
	require.NoError(t, durable.WriteJSON(path, record{1}))
	require.NoError(t, durable.WriteJSON(path, record{2}))
	if err := durable.WriteJSON(path, make(chan int)); err == nil {
		t.Error("a channel was encoded")
	}
	if got, err := durable.ReadJSON[record](path, "record"); err != nil || *got != (record{2}) {
		t.Errorf("got %v and %v, want the last value that was written", got, err)
	}
	info, err := os.Stat(path)
	require.NoError(t, err)
	if info.Mode() != 0o600 {
		t.Errorf("the mode is %v, want 0600", info.Mode())
	}
}

// A damaged or unreadable state file must not count as a missing one.
func TestReadJSONFails(t *testing.T) {
	dir := t.TempDir()
	truncated, empty := filepath.Join(dir, "truncated"), filepath.Join(dir, "empty")
	require.NoError(t, os.WriteFile(truncated, []byte(`{"step":`), 0o600))
	require.NoError(t, os.WriteFile(empty, nil, 0o600))
	for _, path := range []string{truncated, empty, dir} {
		got, err := durable.ReadJSON[record](path, "record")
		if got != nil || err == nil || !strings.HasPrefix(err.Error(), "read record") || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: got %v and %v, want an error with the noun and the path", path, got, err)
		}
	}
}
