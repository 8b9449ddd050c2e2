package terminal

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestErrorFileSparesNamedFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "precious")
	require.WriteFile(t, path, "data")
	t.Setenv(errorFileVariable, path)
	s := &Streams{}
	s.OpenErrorFile()
	s.ReportError(errors.New("failure"))
	if data, err := os.ReadFile(path); err != nil || string(data) != "data" {
		t.Errorf("%q, %v", data, err)
	}
}
