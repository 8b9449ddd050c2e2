package cli

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// The hint for a snapshot that could not be stored anywhere takes precedence over the general store
// hint.
func TestHintWhenNoPlaceTakesTheSnapshot(t *testing.T) {
	for want, cause := range map[string]error{"spool.dir": errors.Join(backup.ErrNoSpace, unix.ENOSPC), "raise spool.max": backup.ErrSpoolMax} {
		err := errors.Join(snapshot.ErrStore, cause)
		if exitCode(err) != exitStore || !strings.Contains(hint(err), want) {
			t.Errorf("exit code %d, hint %q: %v", exitCode(err), hint(err), err)
		}
	}
}
