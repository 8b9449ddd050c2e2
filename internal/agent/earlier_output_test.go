package agent

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestEarlierStateLosesCommandOutput(t *testing.T) {
	const kept = "back up db: the command exited with code 1"
	path := filepath.Join(t.TempDir(), "state.json")

	require.WriteFile(t, path, fmt.Sprintf(`{"volumes": {"last": {"error": "%s: SECRET"}}}`, kept))
	states, err := schedule.File(path).Load()
	require.NoError(t, err)
	if got := states["volumes"].Last.Error; got != kept {
		t.Errorf("the last run has the error %q", got)
	}

	require.WriteFile(t, path, fmt.Sprintf(`{"conditions": {"%s: SECRET": {}}}`, kept))
	state, err := readNotifyState(path)
	require.NoError(t, err)
	if _, found := state.Conditions[kept]; !found {
		t.Errorf("the conditions are %v", state.Conditions)
	}
}
