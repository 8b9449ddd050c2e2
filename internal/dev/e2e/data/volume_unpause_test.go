package data_test

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// The container is almost always starting a health check, so Docker 20.10 deadlocks in several of these pauses.
func TestPauseDuringHealthCheck(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newRigOnExt4(t, lab.Options{Managers: 1})
	v.ImportShellImage()
	id := strings.TrimSpace(v.Succeed("m1", "docker run --detach --network none --health-cmd 'sleep 0.01' --health-interval 10ms "+e2e.ShellImage))
	client, err := engine.Connect(v.Node("m1").DockerHost(), engine.Options{})
	require.NoError(t, err)
	defer client.Close()
	for i := range 16 {
		time.Sleep(time.Duration(5*i) * time.Millisecond)
		require.NoError(t, client.Pause(t.Context(), id))
		begin := time.Now()
		require.NoError(t, client.Unpause(t.Context(), id))
		t.Logf("pause %d has ended after %s", i, time.Since(begin))
		v.Succeed("m1", "timeout 30 docker exec "+id+" sh -c :")
	}
	v.WaitFor("a passed health check", func() bool {
		return strings.TrimSpace(v.Succeed("m1", "docker inspect --format '{{.State.Health.Status}}' "+id)) == "healthy"
	})
}
