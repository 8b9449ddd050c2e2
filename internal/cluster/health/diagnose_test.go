package health

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestLacksAddr(t *testing.T) {
	const here, gone = "127.0.0.1", "192.0.2.1"
	for name, c := range map[string]struct {
		advertised, founded string
		reach               quorum.Reach
		want                bool
	}{
		"has it":                  {here, here, quorum.Unreachable, false},
		"leads at a new address":  {gone, gone, quorum.Reachable, true},
		"stopped behind a NAT":    {gone, here, quorum.Unreachable, false},
		"joined from behind NAT":  {gone, "", quorum.Reachable, false},
		"joined, and unreachable": {gone, "", quorum.Unreachable, true},
	} {
		addr, isKnown := Local{interfaceAddr: c.founded}.address(quorum.Voter{Addr: c.advertised + ":2377", Reach: c.reach})
		if got := addr.IsGone(); !isKnown || got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestSearchForFilesEndsInTime(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "swarm")
	require.NoError(t, os.Mkdir(dir, 0o700))
	require.WriteFile(t, filepath.Join(dir, "..", "large"), strings.Repeat("x", 2*minFileSize))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if files, partial := largestFiles(ctx, dir); len(files) > 0 || !partial {
		t.Errorf("%v, partial: %v", files, partial)
	}
}
