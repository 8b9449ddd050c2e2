package restic

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// Scripts stand in for the versions that are not installed.
func TestFindWithThePathOfSudo(t *testing.T) {
	install := func(version string) string {
		path := filepath.Join(t.TempDir(), "restic")
		require.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\necho restic "+version+"\n"), 0o700))
		return path
	}
	old := install("0.12.1")
	local := install("0.18.1")
	t.Setenv("PATH", filepath.Dir(old)+":/usr/bin")
	if p, err := find(t.Context(), "", local); err != nil || p.Path != local {
		t.Errorf("found %+v: %v", p, err)
	}
	if _, err := find(t.Context(), old, local); !errors.Is(err, ErrUnusable) {
		t.Errorf("the configured program was replaced: %v", err)
	}
	if p, err := find(t.Context(), "", local+".absent"); !errors.Is(err, ErrUnusable) || p.Path != old {
		t.Errorf("without a newer program, found %+v: %v", p, err)
	}
}
