package systemd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
)

// testOneShot: a signal number must not be reported as an exit code, where 6 means a store error.
func testOneShot(t *testing.T, h *host) {
	here, err := os.Getwd()
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(h.path(here), 0o755))
	ninth := filepath.Join(require.TempDir(t), "nine")
	require.WriteFile(t, ninth, "9\n")
	for name, c := range map[string]struct {
		script string
		code   int
		err    string
	}{
		"done":               {"exit 0", 0, ""},
		"failed":             {"exit 6", 6, ""},
		"reads":              {`read -r n; exit "$n"`, 9, ""},
		"no core":            {`exit "$(ulimit -Hc)"`, 0, ""}, // "unlimited" is not a valid exit code
		"first to be killed": {`test "$(cat /proc/self/oom_score_adj)" -gt 0`, 0, ""},
		"ABRT":               {"kill -ABRT $$", 0, "was killed by SIGABRT ("},
		"KILL":               {"kill -KILL $$", 0, "was killed by SIGKILL (signal)"},
	} {
		t.Run(name, func(t *testing.T) {
			in, err := os.Open(ninth)
			require.NoError(t, err)
			defer in.Close()
			code, err := (&dockerd.Systemd{Address: h.bus()}).RunOneShot(t.Context(), dockerd.OneShot{
				Name: "swarmdr-oneshot-" + strings.ReplaceAll(name, " ", "-") + ".service", Argv: []string{"/bin/sh", "-c", c.script}, In: in, Out: os.Stderr, Err: os.Stderr,
			})
			if code != c.code || (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
				t.Errorf("code %d, %v", code, err)
			}
			if units := h.must(t, "systemctl", "list-units", "--all", "--no-legend", "swarmdr-oneshot-*"); units != "" {
				t.Errorf("a unit is left: %s", units)
			}
		})
	}
}
