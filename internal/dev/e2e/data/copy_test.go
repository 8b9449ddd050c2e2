package data_test

import (
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestCopyBeforeFirstBackup moves to a new store without agents, so the copy comes before the node's repository.
func TestCopyBeforeFirstBackup(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := pointRig{VolumeRig: e2e.NewVolumeRig(t, lab.Options{Managers: 1})}
	oldKit, moved := filepath.Join(v.Dir, "old.txt"), filepath.Join(v.Dir, "moved")
	v.kit = filepath.Join(v.Dir, "new.txt")
	wantRepositories := func(want int) {
		t.Helper()
		if found, _ := filepath.Glob(moved + "/volume-data/*/m1/*/data/*/*"); countRepositories(found) != want {
			t.Errorf("want %d repositories in the new store, which has the packs %q", want, found)
		}
	}
	v.ImportShellImage()
	v.CreateService("db", e2e.ShellImage)
	v.SetUp("m1", "--store", v.Store(), "--new-kit", oldKit)
	v.Must("volume", "policy", "--exclude", "image:swarmdr/shell")
	v.save("before")

	v.SetUp("m1", "--store", "file://"+moved)
	v.Must("kit", "create", "--kit", oldKit, "--out", v.kit)
	v.Must("snapshot", "copy", "--all", "--kit", oldKit, "--to", "file://"+moved)
	v.wantState("before")
	v.save("after")
	v.wantState("after")
	wantRepositories(2)

	v.Succeed("m1", `sed -i '/^volumes:/d; $a volumes: {retention: {last: 2}}' `+v.Node("m1").ConfigFile())
	v.save("later")
	v.wantState("later")
	wantRepositories(1)
}

func countRepositories(packs []string) int {
	repositories := map[string]bool{}
	for _, pack := range packs {
		repositories[filepath.Dir(filepath.Dir(pack))] = true
	}
	return len(repositories)
}
