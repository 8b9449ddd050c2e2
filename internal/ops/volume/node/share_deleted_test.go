package node

import (
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/datadir"
)

func TestDeletedOnNFSIsNoData(t *testing.T) {
	const deleted = "/.nfs00000000000a01f300000001"
	dir, old := t.TempDir(), t.TempDir()
	require.WriteFile(t, dir+deleted, "gone")
	require.WriteFile(t, dir+"/.nfsrc", "rows")
	s := source{location: location{path: dir}}
	if !s.excludes(dir+deleted) || s.excludes(dir+"/.nfsrc") || !slices.Contains(s.files().Exclude, datadir.DeletedOnNFS) {
		t.Error("a backup must leave out exactly the deleted file")
	}
	if got, err := tally(dir); got.files != 1 {
		t.Errorf("counted %d files: %v", got.files, err)
	}
	require.WriteFile(t, old+deleted+"/obstacle", "") // the rename fails, as it does on NFS
	require.NoError(t, moveAside(dir, old, nil))
	if !pathExists(old + "/.nfsrc") {
		t.Error("the old data was not moved")
	}
}

func TestListingNoticesDeletedOnNFS(t *testing.T) {
	s := source{location: location{path: t.TempDir()}}
	for _, name := range []string{"/.nfsrc", "/inner/.nfs00000000000a01f300000001"} {
		require.WriteFile(t, s.path+name, "rows")
		if got, err := s.list(); err != nil || got.hasDeletedOnNFS != (name != "/.nfsrc") {
			t.Errorf("with %s, got %t: %v", name, got.hasDeletedOnNFS, err)
		}
	}
}
