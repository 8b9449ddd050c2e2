package recover

import (
	"os"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// The log is read once, so its answers remain when it is gone. After an error it is read
// again.
func TestInitialSwarmIsReadOnce(t *testing.T) {
	s := fixture.Copy(t, fixture.Autolock)
	r := newRun(RunOptions{Gather: GatherOptions{Key: s.Key}}, &Journal{Aside: s.Dir + "-away"})
	if _, err := r.initialSwarm(); err == nil {
		t.Error("no error without a log")
	}
	r.journal.Aside = s.Dir
	was, err := r.initialSwarm()
	require.NoError(t, err)
	for kind, n := range map[string]int{"nodes": s.Objects["node"], "secrets": s.Objects["secret"], "services": s.Objects["service"]} {
		if got := len(was.objects[kind]); got != n || n == 0 {
			t.Errorf("%d %s, want %d", got, kind, n)
		}
	}
	require.NoError(t, os.RemoveAll(s.Dir))
	for id := range was.objects["nodes"] {
		if node, err := r.oldNode(id); err != nil || node == nil || node.ID != id {
			t.Errorf("node %s: %v, %v", id, node, err)
		}
	}
	if node, err := r.oldNode("nobody"); err != nil || node != nil {
		t.Errorf("got %v, %v", node, err)
	}
}
