package recovery_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestHalfForced crashes dockerd after it has recorded that it is in a swarm, and before it
// is the only voter. It would wait for a leader forever, so the recovery must start over.
func TestHalfForced(t *testing.T) {
	tier.Need(t, tier.Matrix)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, halfForce)
}

func halfForce(t *testing.T, c e2e.SwarmCase) {
	f, survivor, others, acked := establish(t, c.Lab(3, 0))
	f.Destroy(others...)
	c.Method = "force-new-cluster"
	flags := f.RecoverFlags(c, others)
	f.Start(others...) // new hosts
	run := append([]string{"recover", "run", "--confirm", f.Plan(survivor, flags).Token}, flags...)
	dieForcing(f, survivor, run)
	f.Start(survivor)
	_, said, code := f.Try(survivor, run...)
	if code != 0 || !strings.Contains(said, "Starting over with a new copy") {
		t.Fatalf("exit %d, want 0 after starting over\n%s", code, said)
	}
	f.WantRecovered(survivor, acked)
	f.WantNoPlainKey(survivor, c.Autolock)
}

// dieForcing starts a recovery, and kills dockerd as soon as it has written its state. On a
// busy machine the kill comes too late, so the log and the keys are then reset to what
// dockerd started with.
func dieForcing(f *e2e.Fixture, survivor string, run []string) {
	f.Helper()
	dir, before := f.Node(survivor).SwarmDir(), filepath.Join(f.Node(survivor).DataRoot(), "before-force")
	file := f.Node(survivor).ConfigFile()
	copyFirst := fmt.Sprintf(`start: [sh, -c, '[ -e %s ] || cp -a %s %[1]s; exec "$@"', sh, `, before, dir)
	f.Write(file, strings.Replace(f.Read(file), "start: [", copyFirst, 1))
	said, err := f.RunWatching(survivor, run, func(line string, _ *os.Process) {
		if !strings.Contains(line, "force a new cluster") {
			return
		}
		dockerd, noted := f.Node(survivor).PID(), filepath.Join(dir, "docker-state.json")
		f.Poll(0, "the engine notes that it is in a swarm", func() bool { return e2e.Exists(noted) })
		f.Check(syscall.Kill(dockerd, syscall.SIGKILL))
		f.Kill(survivor)
	})
	if err == nil {
		f.Fatalf("the run succeeded\n%s", said)
	}
	for _, part := range []string{"raft", "certificates"} {
		f.Check(os.RemoveAll(filepath.Join(dir, part)))
		f.Check(os.Rename(filepath.Join(before, part), filepath.Join(dir, part)))
	}
}
