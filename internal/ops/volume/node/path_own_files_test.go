package node_test

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func (r *rig) useStore(dir string) { r.Host.Config.Stores = []config.Store{{URL: "file://" + dir}} }

func TestOwnFilesAreLeftOut(t *testing.T) {
	for name, use := range map[string]func(r *rig, dir string){
		"store": (*rig).useStore,
		"spool": func(r *rig, dir string) { r.Host.Config.Spool.Dir = dir },
		"state": func(r *rig, dir string) { r.Host.Config.StateDir = dir },
		"cache": func(r *rig, dir string) {
			require.NoError(r.T, os.MkdirAll(r.Host.Config.StateDir, 0o700))
			require.NoError(r.T, os.Symlink(dir, filepath.Join(r.Host.Config.StateDir, "restic-cache")))
		},
		"store through a link": func(r *rig, dir string) {
			link := filepath.Join(r.TempDir(), "link")
			require.NoError(r.T, os.Symlink(dir, link))
			r.useStore(link)
		},
		"store through a bind mount": func(r *rig, dir string) {
			point := r.TempDir()
			if err := unix.Mount(filepath.Dir(dir), point, "", unix.MS_BIND, ""); err != nil {
				tier.Missing(r.T, "the permission to mount")
			}
			r.Cleanup(func() { require.NoError(r.T, unix.Unmount(point, unix.MNT_DETACH)) })
			r.useStore(filepath.Join(point, filepath.Base(dir)))
		},
	} {
		for _, method := range []workload.Method{workload.Live, workload.Pause} {
			t.Run(name+"/"+string(method), func(t *testing.T) {
				r := newRig(t, 1)
				want := files{"a": "1", "sub/b": "2"}
				dir := r.start("app", want)
				own := filepath.Join(dir, "sub/own [1]")
				require.NoError(t, os.Mkdir(own, 0o700))
				r.write(own, files{"other.sqlite": "rows"})
				use(r, own)

				if f := r.must(node.Request{Op: node.Survey, Mounts: mounts(volume("app"))}).Found[0]; f.Size != 2 || len(f.Databases) > 0 {
					t.Errorf("the survey has found %+v", f)
				}
				r.hooks["unpause app"] = func() {
					if staged, _ := filepath.Glob(filepath.Dir(dir) + "/.swarmdr-staged-*/data/sub/*"); len(staged) != 1 {
						t.Errorf("the local copy has %q", staged)
					}
				}
				c := r.must(backupOf(method, volume("app"))).Copies[0]
				if c.Parts[0].Files != 2 || c.Bytes != 2 || len(c.Warnings) > 0 {
					t.Errorf("the backup has %+v", c)
				}

				r.Stop("app")
				r.write(dir, files{"sub/b": "changed"})
				restore := r.restoreOf(c)
				restore.KeepOld = true
				r.want(r.must(restore).OldPaths[0], files{"a": "1", "sub/b": "changed"})
				if got := nodetest.Files(t, dir); got["a"] != "1" || got["sub/b"] != "2" || got["sub/own [1]/other.sqlite"] != "rows" {
					t.Error("the restore has not brought the files back, or has moved swarmdr's own")
				}
			})
		}
	}
}

// The backup has files where this host has its store, as a backup of an earlier release does.
func TestRestoreLeavesTheStoreAlone(t *testing.T) {
	r := newRig(t, 1)
	dir := r.start("app", files{"a": "1", "store/file": "old"})
	c := r.must(backupOf(workload.Live, volume("app"))).Copies[0]
	r.Stop("app")
	require.NoError(t, os.Remove(dir+"/a"))
	r.write(dir, files{"store/file": "new"})
	require.NoError(t, os.Symlink(r.stores[0], dir+"/link"))
	r.Host.Config.Stores = []config.Store{{URL: "file://" + dir + "/link"}, {URL: "file://" + dir + "/store"}}
	r.must(r.restoreOf(c))
	require.NoError(t, os.Remove(dir+"/link"))
	r.want(dir, files{"a": "1", "store/file": "new"})
}

func TestMountsInAndOfAStore(t *testing.T) {
	r := newRig(t, 0)
	store := filepath.Join(r.Binds, "store")
	r.write(r.Binds, files{"a": "1", "store/app/b": "2"})
	r.useStore(store)
	r.fails("a store or a directory of swarmdr", backupOf(workload.Live, bind(store)))

	c := r.must(backupOf(workload.Live, bind(r.Binds), bind(store+"/app"))).Copies[0]
	c.Parts = c.Parts[1:]
	c.Parts[0].Data = volume("restored")
	r.must(r.restoreOf(c))
	r.want(r.VolumeDir("restored"), files{"b": "2"})
}
