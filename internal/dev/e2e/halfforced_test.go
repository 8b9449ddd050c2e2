package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestHalfForced kills the engine in the moment in which it has noted that
// it is in a swarm, and before it is the only voter of it. Of its own it then waits
// for a leader for ever.
func TestHalfForced(t *testing.T) {
	tier.Need(t, tier.Matrix)
	onSwarms(t, installedFirst(t), autolockFirst, halfForce)
}

func halfForce(t *testing.T, c swarmCase) {
	f, survivor, others, acked := establish(t, c.lab(3, 0))
	f.destroy(others...)
	c.method = "force-new-cluster"
	flags := f.recoverFlags(c, others)
	f.start(others...) // new hosts
	run := append([]string{"recover", "run", "--confirm", f.plan(survivor, flags).Token}, flags...)
	f.dieForcing(survivor, run)
	f.start(survivor)
	_, said, code := f.try(survivor, run...)
	if code != 0 { // of its own it would wait for a leader
		t.Fatalf("exit %d\n%s", code, said)
	}
	t.Logf("begun again: %v", strings.Contains(said, "starting over with a new copy"))
	f.wantRecovered(survivor, acked)
	f.wantNoPlainKey(survivor, c.autolock)
}

// dieForcing begins a recovery whose engine dies as soon as it has written its state.
func (f *fixture) dieForcing(survivor string, run []string) {
	f.Helper()
	said, err := f.hear(survivor, run, func(line string, _ *os.Process) {
		if !strings.Contains(line, "force a new cluster") {
			return
		}
		dockerd, noted := f.node(survivor).PID(), filepath.Join(f.node(survivor).SwarmDir(), "docker-state.json")
		f.poll(0, "the engine notes that it is in a swarm", func() bool { return exists(noted) })
		f.check(syscall.Kill(dockerd, syscall.SIGKILL))
		f.kill(survivor)
	})
	if err == nil {
		f.Fatalf("it ended well\n%s", said)
	}
}
