package cli

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// The hint for a snapshot that fits nowhere wins over the general one for stores.
func TestHintWhenNoPlaceTakesTheSnapshot(t *testing.T) {
	for want, cause := range map[string]error{"spool.dir": errors.Join(backup.ErrNoSpace, unix.ENOSPC), "raise spool.max": backup.ErrSpoolMax} {
		err := errors.Join(snapshot.ErrStore, cause)
		if exitCode(err) != exitStore || !strings.Contains(hint(err), want) {
			t.Errorf("exit code %d, hint %q: %v", exitCode(err), hint(err), err)
		}
	}
}

// vectorStore copies the store of a recorded snapshot.
func vectorStore(t *testing.T, name string) string {
	t.Helper()
	dir := t.TempDir()
	recorded, err := fs.Sub(os.DirFS("../../testfixtures/vectors"), name+"/store")
	require.NoError(t, errors.Join(err, os.CopyFS(dir, recorded)))
	return dir
}
