package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestHalfForced crashes dockerd after it has recorded that it is in a swarm, and before it
// is the only voter. It would wait for a leader forever, so the recovery must start over.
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
	if code != 0 || !strings.Contains(said, "Starting over with a new copy") {
		t.Fatalf("exit %d, want 0 after starting over\n%s", code, said)
	}
	f.wantRecovered(survivor, acked)
	f.wantNoPlainKey(survivor, c.autolock)
}

// dieForcing starts a recovery, and kills dockerd as soon as it has written its state. On a
// busy machine the kill comes too late, so the log and the keys are then reset to what
// dockerd started with.
func (f *fixture) dieForcing(survivor string, run []string) {
	f.Helper()
	dir, before := f.node(survivor).SwarmDir(), filepath.Join(f.node(survivor).DataRoot(), "before-force")
	file := f.node(survivor).ConfigFile()
	copyFirst := fmt.Sprintf(`start: [sh, -c, '[ -e %s ] || cp -a %s %[1]s; exec "$@"', sh, `, before, dir)
	f.write(file, strings.Replace(f.read(file), "start: [", copyFirst, 1))
	said, err := f.runWatching(survivor, run, func(line string, _ *os.Process) {
		if !strings.Contains(line, "force a new cluster") {
			return
		}
		dockerd, noted := f.node(survivor).PID(), filepath.Join(dir, "docker-state.json")
		f.poll(0, "the engine notes that it is in a swarm", func() bool { return exists(noted) })
		f.check(syscall.Kill(dockerd, syscall.SIGKILL))
		f.kill(survivor)
	})
	if err == nil {
		f.Fatalf("the run succeeded\n%s", said)
	}
	for _, part := range []string{"raft", "certificates"} {
		f.check(os.RemoveAll(filepath.Join(dir, part)))
		f.check(os.Rename(filepath.Join(before, part), filepath.Join(dir, part)))
	}
}
