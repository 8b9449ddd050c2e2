package data_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

// gluster is a GlusterFS server on m1. Its processes are in the network namespace of m1, so they end with the lab.
// The hosts of a lab have the same mounts, so one client serves all of them.
type gluster struct {
	rig *e2e.VolumeRig
	dir string
}

// startGluster creates volumes of one brick each. A mount namespace keeps glusterd out of this machine's directories.
func startGluster(v *e2e.VolumeRig, names ...string) gluster {
	g := gluster{v, v.HostDir()}
	v.Cleanup(func() { v.Check(v.Lab.Down(context.Background())) }) // before the directory of the server is removed
	script := `
		mkdir run state log bricks
		mount --bind run /run
		mount --bind state /var/lib/glusterd
		mount --bind log /var/log
		mkdir /var/log/glusterfs
		glusterd`
	for _, name := range names {
		script += fmt.Sprintf(`
		gluster --mode=script volume create %[1]s %[2]s:$PWD/bricks/%[1]s force
		gluster --mode=script volume start %[1]s`, name, v.Node("m1").Address)
	}
	v.Succeed("m1", "cd "+g.dir+" && unshare --mount --propagation slave sh -ec '"+script+"'")
	return g
}

// newMountPoint returns an empty directory, which is unmounted after the test.
func (g gluster) newMountPoint(name string) string {
	dir := filepath.Join(g.dir, name)
	g.rig.Check(os.Mkdir(dir, 0o755))
	g.rig.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }) // it may not be mounted
	return dir
}

// mountCommand returns a shell line for m1.
func (g gluster) mountCommand(name, dir string) string {
	return fmt.Sprintf("glusterfs --log-file %s/log/client.log --volfile-server %s --volfile-id %s %s", g.dir, g.rig.Node("m1").Address, name, dir)
}
