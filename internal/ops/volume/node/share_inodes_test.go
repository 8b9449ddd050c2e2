package node_test

import (
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
)

func (r *rig) mountMemory(dir, options string) {
	tier.NeedRoot(r.T)
	require.NoError(r.T, os.MkdirAll(dir, 0o755))
	require.NoError(r.T, syscall.Mount("none", dir, "tmpfs", 0, options))
	r.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
}

func haveOneInode(a, b string) bool {
	one, _ := os.Stat(a)
	other, _ := os.Stat(b)
	return os.SameFile(one, other)
}

// bindfs above three file systems imitates an export with several btrfs subvolumes.
func TestEqualInodeNumbers(t *testing.T) {
	tier.Need(t, tier.E2E)
	for _, method := range []workload.Method{workload.Pause, workload.Live} {
		t.Run(string(method), func(t *testing.T) {
			r := newRig(t, 1)
			server := t.TempDir()
			want := files{}
			for _, name := range []string{"a", "b[1]", "c"} {
				dir := server + "/app/" + name
				r.mountMemory(dir, "")
				for _, file := range []string{"/single", "/linked"} {
					want[name+file] = name[:1] + file
					require.WriteFile(t, dir+file, want[name+file])
				}
				require.NoError(t, os.Link(dir+"/linked", dir+"/second"))
				want[name+"/second"] = want[name+"/linked"]
				time.Sleep(20 * time.Millisecond) // the times of files come from a coarse clock
			}
			r.mountShare("a:/gv0", server, r.Binds+"/share")
			app := r.Binds + "/share/app"
			if !haveOneInode(app+"/a/linked", app+"/c/linked") {
				t.Fatal("the inode numbers differ")
			}
			r.Node.Run("app", "app", engine.ContainerMount{Path: app, Target: "/data", Writable: true})
			backup := backupOf(method, bind(app))
			backup.ServiceID = "app"
			c := r.must(backup).Copies[0]
			c.Parts[0].Data = bind(r.Binds + "/restored")
			restore := r.restoreOf(c)
			r.must(restore)

			program, err := restic.Find(t.Context(), "")
			require.NoError(t, err)
			repository := restic.Repository{Program: program, Backend: restic.Backend{URL: r.stores[0]}, Path: c.Repository, Password: restore.Password}
			verified := t.TempDir()
			require.NoError(t, repository.Restore(t.Context(), c.Parts[0].Snapshot, nil, verified))
			for _, dir := range []string{r.Binds + "/restored", verified + c.Parts[0].Path} {
				r.want(dir, want)
				if !haveOneInode(dir+"/c/linked", dir+"/c/second") {
					t.Errorf("%s has lost a hard link", dir)
				}
			}
		})
	}
}
