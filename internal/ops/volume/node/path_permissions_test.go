package node_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// linkRig has a service that mounts site/a/uploads, and a directory with the same structure that none mounts.
type linkRig struct {
	*rig
	site, uploads, private string
}

func newLinkRig(t *testing.T) *linkRig {
	r := &linkRig{rig: newRig(t, 1), site: t.TempDir(), private: t.TempDir()}
	r.uploads = filepath.Join(r.site, "a/uploads")
	r.Host.Config.Volumes.TaskBinds = true
	r.write(r.uploads, files{"picture": "1"})
	r.write(r.private, files{"a/uploads/marker": "1"})
	r.Node.Run("uploads", "uploads", engine.ContainerMount{Path: r.uploads, Target: "/uploads", Writable: true})
	r.showMount(filepath.Dir(r.uploads))
	return r
}

// showMount makes the container see the directory uploads in dir.
func (r *linkRig) showMount(dir string) { r.SetState("uploads", engine.ContainerState{Root: dir}) }

// replace moves a directory of the site to site/old, and puts a link to the private directory in its place.
func (r *linkRig) replace(name string) {
	old := filepath.Join(r.site, "old")
	require.NoError(r.T, os.MkdirAll(filepath.Dir(filepath.Join(old, name)), 0o755))
	require.NoError(r.T, os.Rename(filepath.Join(r.site, name), filepath.Join(old, name)))
	require.NoError(r.T, os.Symlink(filepath.Join(r.private, name), filepath.Join(r.site, name)))
	r.showMount(filepath.Join(old, "a"))
}

func (r *linkRig) backup() node.Request { return backupOf(workload.Live, bind(r.uploads)) }

func (r *linkRig) markAsEarlierRelease(path string) {
	require.WriteFile(r.T, fmt.Sprintf("%s/volume-binds/%.8x", r.Host.Config.StateDir, sha256.Sum256([]byte(path))), path)
}

func TestLaterLinkIsNotFollowed(t *testing.T) {
	const refusal = "a symbolic link leads it to"
	for name, prepare := range map[string]func(*linkRig){
		"directory": func(r *linkRig) { r.replace("a/uploads") },
		"parent":    func(r *linkRig) { r.replace("a") },
		"stopped":   func(r *linkRig) { r.replace("a"); r.Stop("uploads") },
		"container out of sight": func(r *linkRig) {
			r.replace("a")
			r.showMount("")
		},
		"earlier marker of the target": func(r *linkRig) {
			r.replace("a")
			r.markAsEarlierRelease(filepath.Join(r.private, "a/uploads"))
		},
		"in bind_paths": func(r *linkRig) {
			r.Host.Config.Volumes.BindPaths = []string{r.site, r.uploads}
			r.replace("a/uploads")
		},
		"in bind_paths, below a mount": func(r *linkRig) {
			r.Host.Config.Volumes.BindPaths = []string{r.uploads}
			r.Node.Run("site", "site", engine.ContainerMount{Path: r.site, Target: "/site", Writable: true})
			r.replace("a")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newLinkRig(t)
			restore := r.restoreOf(r.must(r.backup()).Copies[0])
			prepare(r)
			r.fails(refusal, r.backup())
			r.Restricted, restore.KeepOld = true, true
			r.fails(refusal, restore)

			r.Host.Config.Volumes.BindPaths = append(r.Host.Config.Volumes.BindPaths, filepath.Join(r.private, "a/uploads"))
			r.must(r.backup())
		})
	}
}

func TestLinkDuringTheBackup(t *testing.T) {
	r := newLinkRig(t)
	r.hooks["copying path "+r.uploads] = func() { r.replace("a") }
	r.fails("has become a symbolic link", r.backup())
}

func TestMountedLinkIsFollowed(t *testing.T) {
	r := newLinkRig(t)
	r.replace("a")
	r.showMount(filepath.Join(r.private, "a"))
	r.must(r.backup())
	r.Stop("uploads")
	r.must(r.backup())
}

func TestOperatorsLinkInBindPaths(t *testing.T) {
	r := newLinkRig(t)
	r.replace("a")
	r.Stop("uploads")
	r.Host.Config.Volumes.BindPaths = []string{filepath.Join(r.site, "a")}
	r.must(r.backup())
}

func TestEarlierMarkerOfAStoppedService(t *testing.T) {
	r := newLinkRig(t)
	r.Stop("uploads")
	r.fails("volumes.bind_paths", r.backup())
	r.markAsEarlierRelease(r.uploads)
	r.must(r.backup())
}
