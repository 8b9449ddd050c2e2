package lab_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestEngines tests the life cycle of a manager on all Docker Engine versions. The quick tests use
// only the installed version.
func TestEngines(t *testing.T) {
	t.Parallel()
	exe := labtest.Build(t, tool)
	for _, dockerd := range labtest.Engines(t) {
		t.Run(dockerd, func(t *testing.T) {
			t.Parallel()
			l := labtest.Up(t, lab.Options{Autolock: true, Dockerd: dockerd, Swarmdr: exe})
			t.Logf("engine %s", l.List(t.Context())[0].EngineVersion)
			testTasks(t, l)
			require.NoError(t, l.Kill("m1"))
			require.NoError(t, l.Start(t.Context(), "m1"))
			unlock(t, l, "m1")
			require.NoError(t, l.Stop(t.Context(), lab.StopTimeout, "m1"))
			require.NoError(t, l.Start(t.Context(), "m1"))
			unlock(t, l, "m1")
			check := watchForLeaks(t, l)
			require.NoError(t, l.Down(t.Context()))
			check()
		})
	}
}
