package recovery_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestKillAmidJoin kills dockerd during a join, and restarts it as systemd would: on a joining host,
// and on the survivor during the promotion of a worker. The recovery continues unaided.
func TestKillAmidJoin(t *testing.T) {
	tier.Need(t, tier.Matrix)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, func(t *testing.T, m e2e.SwarmCase) {
		o := lab.Options{Managers: 3, Workers: 1, Autolock: m.Autolock}
		c := newCrash(t, scenario{"quorum lost, a worker promoted", o, promotingOne}, m.Engine)
		c.killAmidJoins()
		c.Unlock(c.host) // dockerd may have been killed after the last step
		c.end()
	})
}

func (c *crash) killAmidJoins() {
	c.Helper()
	killed := 0
	said, err := c.RunWatching(c.host, c.run, func(line string, _ *os.Process) {
		c.unlockIfAsked(line)
		if name := c.joining(line); name != "" {
			c.awaitMoment(name)
			c.Kill(name)
			c.Start(name)
			killed++
		}
	})
	if _, hangs, told := strings.Cut(said, "swarmdr: rejoin: make "); err != nil && told && strings.Contains(hangs, "dockerd is not responding") {
		name, _, _ := strings.Cut(hangs, " ")
		c.Kill(name)
		c.Start(name)
		c.finish()
		return
	}
	if err != nil || killed != 2 {
		c.Fatalf("%d killed: %v", killed, err)
	}
}

// awaitMoment waits a random time for the survivor. For a joining manager it waits until that has a
// vote, but neither a log nor a name.
func (c *crash) awaitMoment(name string) {
	c.Helper()
	if name == c.host {
		time.Sleep(time.Duration(rand.IntN(2000)) * time.Millisecond)
		return
	}
	began := func() int { return strings.Count(daemonLog(c.Fixture, name), "newRaft ") }
	before := began()
	c.Soon(name+" has a vote", func() bool { return began() > before })
}

// joining returns the host whose dockerd is needed by the join or promotion in a progress line.
func (c *crash) joining(progress string) string {
	step, of, name := 0, 0, ""
	if _, err := fmt.Sscanf(progress, "[%d/%d] join %s again", &step, &of, &name); err == nil {
		return name
	}
	if _, err := fmt.Sscanf(progress, "[%d/%d] promote", &step, &of); err == nil {
		return c.host
	}
	return ""
}
