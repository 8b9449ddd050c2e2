package setup

import (
	"strings"
	"testing"
)

func TestDataRootLines(t *testing.T) {
	for root, want := range map[string]string{
		"/var/lib/docker": "",
		"/homes/docker":   `ReadWritePaths="-/homes/docker";ReadOnlyPaths="-/homes/docker/swarm";`,
		"/home/docker":    `ProtectHome=tmpfs;BindPaths="-/home/docker";ReadOnlyPaths="-/home/docker/swarm";`,
		"/var/tmp/a %b":   `ProtectHome=tmpfs;BindPaths="-/var/tmp/a %%b";ReadOnlyPaths="-/var/tmp/a %%b/swarm";`,
	} {
		// The data root of dockerd's next start stays hidden.
		if got := strings.ReplaceAll(dataRootLines(root, "/root/next"), "\n", ";"); got != want {
			t.Errorf("%s: got %s, want %s", root, got, want)
		}
	}
}
