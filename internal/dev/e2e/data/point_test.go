package data_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

type pointRig struct {
	*e2e.VolumeRig
	kit string
}

// TestPointKeepsItsData has two stores, and a retention that keeps two backups.
func TestPointKeepsItsData(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := pointRig{VolumeRig: e2e.NewVolumeRig(t, lab.Options{Managers: 1})}
	v.kit = filepath.Join(v.Dir, "kit.txt")
	second, third := "file://"+filepath.Join(v.Dir, "second"), "file://"+filepath.Join(v.Dir, "third")
	v.ImportShellImage()
	v.CreateService("db", e2e.ShellImage)
	v.SetUp("m1", "--store", v.Store(), "--store", second, "--new-kit", v.kit)
	v.Must("volume", "policy", "--exclude", "image:swarmdr/shell")
	v.Succeed("m1", `sed -i '/^volumes:/d; $a volumes: {retention: {last: 2}}' `+v.Node("m1").ConfigFile())

	v.save("earlier")
	v.Write(v.VolumeDir("m1", "db")+"/state", "before")
	v.Must("backup", "--name", "before-v2")
	v.WantExit(3, "a point of that name exists", "m1", "backup", "--name", "before-v2")
	v.WantExit(2, "reads as a time", "m1", "backup", "--name", "now")
	for range 4 {
		v.save("after")
	}
	for _, store := range []string{v.Store(), second} {
		v.wantState("before", "--at", "before-v2", "--store", store)
	}
	v.WantPrinted("m1", []string{"snapshot", "list"}, "point before-v2")
	v.Must("snapshot", "verify", "before-v2", "--kit", v.kit)
	v.WantExit(2, "No point has that name", "m1", "volume", "files", "db", "--at", "before-v3", "--kit", v.kit)
	if out, said, _ := v.Try("m1", "recover", "plan", "--rewind-to", "before-v2"); !strings.Contains(said, "--rewind-to is the point before-v2") {
		t.Errorf("the plan has not found the point:\n%s%s", out, said)
	}
	v.Fails("the protected snapshot", "volume", "remove", "db")

	v.Must("snapshot", "copy", "before-v2", "--to", third)
	v.wantState("before", "--at", "before-v2", "--store", third)

	v.Must("snapshot", "unprotect", "before-v2")
	v.save("after")
	if left := strings.Fields(v.Succeed("m1", "find "+v.StoreDir()+"/volume-index -path '*/db/*' -type f")); len(left) != 2 {
		t.Errorf("%d backups are left without the point, want 2", len(left))
	}

	t.Log("cache has no backup, and the backup of db is suspect")
	v.Succeed("m1", "docker service create --detach --no-resolve-image --name cache --mount src=cache,dst=/data "+e2e.ShellImage)
	v.WaitFor("a task of cache", func() bool { return len(v.RunningOn("cache")) > 0 })
	v.Empty(v.VolumeDir("m1", "db"))
	out, _, code := v.Try("m1", "backup", "--name", "partial")
	if code != 8 || !strings.Contains(out, "The point lacks cache") || !strings.Contains(out, "The point lacks db") {
		t.Errorf("the point exits with %d:\n%s", code, out)
	}
}

func (v pointRig) save(state string) {
	v.Write(v.VolumeDir("m1", "db")+"/state", state)
	v.Must("volume", "backup")
}

func (v pointRig) wantState(want string, flags ...string) {
	v.Helper()
	target := v.TempDir()
	v.Must(append([]string{"volume", "restore", "db", "--target", target, "--kit", v.kit}, flags...)...)
	if got := v.Read(target + "/data/state"); got != want {
		v.Errorf("the restore with %v gives %q, want %q", flags, got, want)
	}
}
