package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// An unreadable report is logged once.
func TestDrillUnreadable(t *testing.T) {
	r := newRig(t)
	a := r.ready()
	path := filepath.Join(r.cfg.StateDir, "drill.json")
	require.NoError(t, os.WriteFile(path, []byte("{"), 0o600))
	a.lastDrill()
	a.watcher.report()
	if n := strings.Count(r.log.String(), "cannot be read"); n != 1 {
		t.Errorf("it was logged %d times\n%s", n, r.log)
	}
}

// A state that cannot be saved is logged once.
func TestStateFull(t *testing.T) {
	r := newRig(t)
	a := r.ready()
	a.state.path = filepath.Join(r.dir, "none", "agent.json")
	for _, self := range []string{"n1", "n2", "n2"} {
		a.state.setMembers(health.Members{Self: self})
	}
	if n := strings.Count(r.log.String(), "cannot be saved"); n != 1 {
		t.Errorf("logged %d times\n%s", n, r.log)
	}
	require.NoError(t, os.Mkdir(filepath.Join(r.dir, "none"), 0o700))
	a.state.setMembers(health.Members{Self: "n2"})
	if _, err := os.Stat(a.state.path); err != nil {
		t.Error("the state is not saved once there is disk space:", err)
	}
}
