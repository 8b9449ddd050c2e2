package datadir_test

import (
	"errors"
	"io/fs"
	"os/exec"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/datadir"
)

// TestExists also checks that the command for other hosts agrees.
func TestExists(t *testing.T) {
	for script, want := range map[string]bool{
		"mkdir p":                  false,
		"mkdir -p p/a/b":           false,
		"touch p":                  true,
		"mkdir p; >p/.a":           true,
		"mkdir d; ln -s d p":       false,
		"mkdir d; ln -s d p; >d/a": true,
		"mkdir -p p/a/b; ln -s /missing p/a/b/link":                                   true,
		"mkdir -p p/lost+found; >p/lost+found/orphan":                                 false,
		"mkdir -p p/disk/lost+found p/.swarmdr-restore/a; >p/.swarmdr-restore/a/half": false,
		"mkdir -p p/a; >p/a/.nfs00000000000a01f300000001":                             false,
		"mkdir -p p/#recycle; >p/#recycle/a":                                          false,
		"mkdir -p p/a/.zfs; >p/a/.zfs/a":                                              true,
		"mkdir p; >p/.nfsrc":                                                          true,
		"mkdir -p p/lost+found; >p/rows":                                              true,
	} {
		dir := t.TempDir()
		prepare := exec.Command("sh", "-ec", script)
		prepare.Dir = dir
		require.NoError(t, prepare.Run())
		here, err := datadir.ExistsBesideNAS(dir + "/p")
		require.NoError(t, err)
		command := datadir.ExistsCommand(dir + "/p")
		out, err := exec.Command(command[0], command[1:]...).Output()
		require.NoError(t, err)
		if here != want || (len(out) > 0) != want {
			t.Errorf("%s: Exists returns %v and the command prints %q, want %v", script, here, out, want)
		}
	}
	if _, err := datadir.Exists(t.TempDir() + "/missing"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing path returns %v", err)
	}
}
