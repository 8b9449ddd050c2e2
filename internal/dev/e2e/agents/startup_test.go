package agents_test

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// TestStartUpBuildsNoTables keeps the start cheap: monitors run swarmdr each minute. It counts
// the bytes that packages allocate before main, which unlike time do not depend on the machine.
func TestStartUpBuildsNoTables(t *testing.T) {
	cmd := exec.Command(e2e.Exe, "version")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err)
	total := 0
	for _, line := range regexp.MustCompile(`init (\S+) .* (\d+) bytes`).FindAllStringSubmatch(string(out), -1) {
		size, err := strconv.Atoi(line[2])
		require.NoError(t, err)
		if strings.Contains(line[1], "/swarmdr/") && size > 256<<10 {
			t.Errorf("%s allocates %d bytes at start-up: use sync.OnceValue", line[1], size)
		}
		total += size
	}
	if total == 0 || total > 6<<20 {
		t.Errorf("all packages allocate %d bytes at start-up", total)
	}
}
