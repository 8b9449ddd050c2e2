package backup_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
)

// TestTwoVersionsOfRestic lets Debian's restic and a current one take turns in one repository, as after the upgrade of a
// node, or a recovery onto an older system.
func TestTwoVersionsOfRestic(t *testing.T) {
	current := nodetest.CurrentRestic(t)
	w := newWorld(t, "n1")
	w.Host.Config.Retention = config.Retention{Last: 1}
	program := &w.Nodes["n1"].Host.Config.Volumes.Restic
	debian := *program
	w.DeployApp()
	for _, turn := range []struct{ name, writer, reader string }{
		{"upgrade", debian, current},
		{"downgrade", current, debian},
		{"prune after the downgrade", debian, debian},
	} {
		*program = turn.writer
		w.BackUpAs(turn.name)
		*program = turn.reader
		w.Empty(w.Uploads())
		w.WantRestored(turn.name, volumerestore.Options{})
		w.WantRecords(1)
	}
}
