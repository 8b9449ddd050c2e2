package recovery_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

const createLargeConfigs = "for i in 1 2 3 4 5 6; do head -c 900000 /dev/urandom | docker config create large$i -; done"

// TestLargeSwarmJoinsWorkers uses an engine that only reports a faulty version, which saves a second build of Docker.
func TestLargeSwarmJoinsWorkers(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: true, Dockerd: engineReporting(t, "29.1.3")})
	app := f.DeployApplication("m1", "m2", "byid")
	f.Succeed("m1", createLargeConfigs)
	f.Succeed("m1", "swarmdr quorum -o json | grep join-unsafe")
	wantWorker := func(name string) {
		f.Helper()
		f.Succeed("m1", "docker node inspect --format '{{.Spec.Role}} {{.Status.State}}' "+name+" | grep 'worker ready'")
		f.WantPrinted("m1", []string{"recover", "status"}, "docker node promote "+name)
		app.WantData("m1")
	}

	f.Leave("m3")
	f.WaitFor("m3 to be lost", func() bool {
		out, _ := f.Shell("m1", "docker node inspect --format '{{.ManagerStatus.Reachability}} {{.Status.State}}' m3")
		return strings.Contains(out, "unreachable down")
	})
	f.BringBack("m1", f.ManagerFlags([]string{"m3"}), nil)
	wantWorker("m3")

	f.Kill("m2")
	flags := append(f.ManagerFlags([]string{"m2"}), "--fenced", "m2")
	f.BringBack("m1", flags, []string{"m2"})
	wantWorker("m2")

	f.WantExit(3, "cannot send a raft snapshot", "m1", "recover", "plan", "--promote", "m2")
	f.BringBack("m1", []string{"--promote", "m2", "--patched-engine"}, nil)
}

func TestPatchedEngineSetting(t *testing.T) {
	tier.Need(t, tier.E2E)
	const overruled = "declared Docker Engine as patched"
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Workers: 1, Autolock: true, Dockerd: engineReporting(t, "29.1.3")})
	f.Succeed("m1", createLargeConfigs)
	f.Succeed("m1", "swarmdr quorum -o json | grep join-unsafe")

	configs := f.BareConfigs()
	kit := filepath.Join(f.Dir, "kit.txt")
	f.Write(f.Node("m1").ConfigFile(), configs["m1"]+"patched_engine: true\n")
	f.SetUp("m1", "--store", f.Store(), "--new-kit", kit)
	if out := f.On("m1", "quorum", "-o", "json"); strings.Contains(out, "join-unsafe") {
		t.Errorf("the setting does not end the finding:\n%s", out)
	}
	f.WantPrinted("m1", []string{"recover", "plan", "--promote", "w1"}, overruled)

	f.LoseWithSettings(configs)
	plan := append([]string{"recover", "plan", "--kit", kit}, f.ManagerFlags([]string{"m2", "m3"})...)
	f.WantPrinted("m1", plan, overruled)
}

// engineReporting returns a copy of Docker 29's dockerd with another version of the same length.
func engineReporting(t *testing.T, version string) string {
	original := labtest.Engine(t, "29")
	program, err := os.ReadFile(original)
	require.NoError(t, err)
	tree := t.TempDir()
	for _, dir := range []string{"bin", "sbin"} {
		require.NoError(t, os.Symlink(filepath.Join(original, "..", "..", dir), filepath.Join(tree, dir)))
	}
	dockerd := filepath.Join(tree, "copy", "dockerd")
	require.NoError(t, os.Mkdir(filepath.Dir(dockerd), 0o755))
	require.NoError(t, os.WriteFile(dockerd, []byte(strings.ReplaceAll(string(program), e2e.EngineName(original), version)), 0o755))
	return dockerd
}
