package manual_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestSetupScriptWithoutApt: what cannot be installed is named in one line, and is a failure only in CI.
func TestSetupScriptWithoutApt(t *testing.T) {
	bin := t.TempDir()
	for _, name := range []string{"bash", "dirname", "mktemp", "rm"} {
		tier.NeedCommands(t, name)
		path, err := exec.LookPath(name)
		require.NoError(t, err)
		require.NoError(t, os.Symlink(path, filepath.Join(bin, name)))
	}
	servers := t.TempDir() // so that the result does not depend on what this machine has
	require.WriteFile(t, filepath.Join(servers, "restic"), "")
	want := regexp.MustCompile(`^setup: not installed: mmdebstrap .*\(no apt-get\)\n$`)
	for ci, code := range map[string]int{"": 0, "true": 1} {
		cmd := exec.CommandContext(t.Context(), e2e.Root+"/testfixtures/setup.sh", "guest")
		cmd.Env = []string{"PATH=" + bin, "CI=" + ci, "SWARMDR_SERVERS=" + servers}
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code || !want.Match(out) {
			t.Errorf("with CI=%s: %v\n%s", ci, err, out)
		}
	}
}
