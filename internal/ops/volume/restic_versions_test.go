package volume

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
)

// TestTwoVersionsOfRestic lets Debian's restic and a current one take turns in one repository, as after the upgrade of a
// node, or a recovery onto an older system.
func TestTwoVersionsOfRestic(t *testing.T) {
	current := nodetest.CurrentRestic(t)
	w := newWorld(t, "n1")
	w.host.Config.Retention = config.Retention{Last: 1}
	program := &w.nodes["n1"].Host.Config.Volumes.Restic
	debian := *program
	w.deployApp()
	for _, turn := range []struct{ name, writer, reader string }{
		{"upgrade", debian, current},
		{"downgrade", current, debian},
		{"prune after the downgrade", debian, debian},
	} {
		*program = turn.writer
		w.backUpAs(turn.name)
		*program = turn.reader
		w.empty(w.uploads())
		w.wantRestored(turn.name, RestoreOptions{})
		w.wantRecords(1)
	}
}
