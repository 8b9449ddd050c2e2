package manual_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRecordedDemo runs the demo where no swarm can run. The empty network namespace keeps a
// regression from reaching the recorded addresses, and strace shows the attempt.
func TestRecordedDemo(t *testing.T) {
	tier.NeedCommands(t, "unshare", "setpriv", "strace")
	for reason, confine := range map[string]string{
		"you are not root":         "--map-user=65534",
		"root lacks CAP_SYS_ADMIN": "setpriv --bounding-set=-sys_admin --inh-caps=-sys_admin",
	} {
		t.Run(reason, func(t *testing.T) {
			dir := t.TempDir()
			run := func(command ...string) (string, error) {
				strace := []string{"strace", "-f", "--seccomp-bpf", "-e", "trace=socket,connect,execve", "-o", dir + "/trace"}
				cmd := exec.CommandContext(t.Context(), "unshare", slices.Concat([]string{"--net"}, strings.Fields(confine), strace, command)...)
				cmd.Env = append(os.Environ(), "DOCKER_HOST=unix://"+dir+"/docker.sock", "SWARMDR_CONFIG="+dir+"/none.yaml")
				out, err := cmd.CombinedOutput()
				return strings.TrimSpace(string(out)), err
			}
			if out, err := run("true"); err != nil {
				t.Log(out)
				tier.Missing(t, "strace in a new network namespace")
			}
			out, err := run(e2e.Root+"/docs/demo.sh", filepath.Dir(e2e.Exe))
			lines := strings.Split(out, "\n")
			first, last := lines[0], lines[len(lines)-1]
			if err != nil || !strings.Contains(first, reason) || strings.Count(out, "\nok ") != 6 || !strings.HasPrefix(last, "Not shown: ") {
				t.Fatalf("%v\n%s", err, out)
			}
			trace, err := os.ReadFile(dir + "/trace")
			require.NoError(t, err)
			wantSelfContained(t, string(trace))
		})
	}
}

// wantSelfContained allows no installation, no IP socket, and connections only to the demo's own
// sockets, which do not exist. The C library asks nscd for the names of users.
func wantSelfContained(t *testing.T, trace string) {
	t.Helper()
	if !strings.Contains(trace, "no-docker.sock") {
		t.Error("the trace lacks the backup's attempt to reach dockerd")
	}
	suspect := regexp.MustCompile(`AF_INET|connect\(|setup\.sh`)
	allowed := regexp.MustCompile(`sun_path="(/tmp/swarmdr-demo\.|/var/run/nscd/)`)
	for line := range strings.Lines(trace) {
		if suspect.MatchString(line) && !allowed.MatchString(line) {
			t.Errorf("the demo called %s", line)
		}
	}
}
