package dockerd

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestValidateReportsAnUnreadableProgram(t *testing.T) {
	program := filepath.Join(t.TempDir(), "dockerd")
	require.NoError(t, os.Mkdir(program, 0o755)) // a directory opens, and fails each read
	if err := (Settings{Argv: []string{program}}).Validate(t.Context()); !errors.Is(err, syscall.EISDIR) {
		t.Errorf("got %v", err)
	}
}
