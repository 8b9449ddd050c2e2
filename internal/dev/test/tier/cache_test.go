package tier

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// runProbe runs the test in testdata/probe, outside CI unless env says otherwise.
func runProbe(env ...string) (string, error) {
	DisableCache()
	cmd := exec.Command("go", "test", "-vet=off", "./testdata/probe")
	cmd.Env = append(os.Environ(), "CI=", "GOFLAGS=")
	cmd.Env = append(cmd.Env, env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestDisableCache(t *testing.T) {
	Need(t, Quick)
	for caller, cached := range map[string]bool{"nobody": true, "main": false, "test": false} {
		runProbe("PROBE=" + caller)
		out, err := runProbe("PROBE=" + caller)
		if err != nil || strings.Contains(out, "(cached)") != cached {
			t.Errorf("called by %s: %v: %s", caller, err, out)
		}
	}
}
