package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestKillAmidJoin ends an engine in the midst of a joining, and starts it again, as
// systemd would: that of a host that joins, and that of the survivor while a worker
// is promoted. The recovery goes on by itself.
func TestKillAmidJoin(t *testing.T) {
	tier.Need(t, tier.Matrix)
	onSwarms(t, installedFirst(t), autolockFirst, func(t *testing.T, m swarmCase) {
		o := lab.Options{Managers: 3, Workers: 1, Autolock: m.autolock}
		c := newCrash(t, scenario{"quorum lost, a worker promoted", o, promotingOne}, m.engine)
		c.killAmidJoins()
		c.unlock(c.host) // it may have ended after the last step
		c.end()
	})
}

func (c *crash) killAmidJoins() {
	c.Helper()
	killed := 0
	said, err := c.hear(c.host, c.run, func(line string, _ *os.Process) {
		c.unlockAsTold(line)
		if name := c.joining(line); name != "" {
			c.awaitMoment(name)
			c.kill(name)
			c.start(name)
			killed++
		}
	})
	if _, hangs, told := strings.Cut(said, "swarmdr: rejoin: "); err != nil && told && strings.Contains(hangs, "dockerd is not responding") {
		name, _, _ := strings.Cut(hangs, " ")
		c.kill(name)
		c.start(name)
		c.finish()
		return
	}
	if err != nil || killed != 2 {
		c.Fatalf("%d killed: %v", killed, err)
	}
}

// awaitMoment is for the survivor any time, and for one that joins when it has been given
// a vote, and has neither a log nor a name.
func (c *crash) awaitMoment(name string) {
	c.Helper()
	if name == c.host {
		time.Sleep(time.Duration(rand.IntN(2000)) * time.Millisecond)
		return
	}
	began := func() int { return strings.Count(c.daemonLog(name), "newRaft ") }
	before := began()
	c.soon(name+" has a vote", func() bool { return began() > before })
}

// joining is whose engine a step of the recovery needs that lets a manager in.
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
