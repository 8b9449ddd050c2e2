package node_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// mountShare shows a directory as a GlusterFS at point. Like that, bindfs for FUSE 2 refuses O_TMPFILE and the flags of renameat2.
func (r *rig) mountShare(source, dir, point string, flags ...string) (unmount func()) {
	return r.mountWith("bindfs", append(flags, "-o", "subtype=glusterfs,fsname="+source, dir, point)...)
}

// mountWith runs a command that starts bindfs. Its last argument is the mount point.
func (r *rig) mountWith(command string, args ...string) (unmount func()) {
	point := args[len(args)-1]
	tier.NeedRoot(r.T)
	tier.NeedCommands(r.T, "bindfs")
	require.NoError(r.T, os.MkdirAll(point, 0o755))
	if out, err := exec.Command(command, args...).CombinedOutput(); err != nil {
		tier.Missing(r.T, "FUSE: "+string(out))
	}
	unmount = func() { syscall.Unmount(point, syscall.MNT_DETACH) }
	r.Cleanup(unmount)
	return unmount
}

func onShare(op node.Op, request node.Request) node.Request {
	request.Op = op
	for i := range request.Mounts {
		request.Mounts[i].Shared = true
	}
	return request
}

func TestRestoreOntoShare(t *testing.T) {
	for name, inner := range map[string]string{"directory": "/app", "top": ""} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1)
			r.mountShare("a:/gv0", t.TempDir(), r.Binds+"/share")
			dir := r.Binds + "/share" + inner
			r.write(dir, files{"db/rows": "good"})
			var old []string
			for _, damage := range []string{"first", "second"} {
				c := r.must(backupOf(workload.Live, bind(dir))).Copies[0]
				if c.Parts[0].Files != 1 {
					t.Errorf("the backup has %d files, want none of the old data", c.Parts[0].Files)
				}
				r.write(dir, files{"db/rows": damage})
				restore := r.restoreOf(c)
				restore.KeepOld = true
				for _, op := range []node.Op{node.Check, node.Fetch, node.Restore} {
					old = append(old, r.must(onShare(op, restore)).OldPaths...)
				}
				r.must(restore)
				r.want(dir+"/db", files{"rows": "good"})
			}
			r.want(old[0], files{"db/rows": "first"})
			r.want(old[1], files{"db/rows": "second"})
		})
	}
}

func TestShareIsNotMounted(t *testing.T) {
	r := newRig(t, 1)
	point := r.Binds + "/share"
	unmount := r.mountShare("a:/gv0", t.TempDir(), point)
	r.write(point, files{"rows": "good"})
	backup := backupOf(workload.Live, bind(point))
	restore := r.restoreOf(r.must(backup).Copies[0])
	r.hooks["copying "+bind(point).String()] = unmount
	r.fails("its share is not mounted", backup)
	for _, op := range []node.Op{node.Survey, node.Inspect, node.Backup, node.Check, node.Fetch, node.Restore} {
		result, err := r.try(onShare(op, restore))
		for _, f := range result.Found {
			err = f.Err()
		}
		for _, f := range result.Obstacles {
			err = f.Err()
		}
		if !errors.Is(err, node.ErrNotMounted) {
			t.Errorf("%s: got %v", op, err)
		}
	}
	if left, _ := os.ReadDir(point); len(left) > 0 {
		t.Errorf("the bare mount point has %v", left)
	}
}

func TestShareHasOneIdentity(t *testing.T) {
	r := newRig(t, 1)
	survey := func(source, dir string) string {
		defer r.mountShare(source, dir, r.Binds)()
		r.write(r.Binds, files{"app/rows": "1"})
		f := r.must(node.Request{Op: node.Survey, Mounts: mounts(bind(r.Binds + "/app"))}).Found[0]
		if f.Share != r.Binds {
			t.Errorf("got the share %q, want its mount point", f.Share)
		}
		return f.Shared
	}
	brick := t.TempDir()
	first := survey("localhost:/gv0", brick)
	if first != survey("w2:gv0", brick) {
		t.Error("another name of the server makes it another share")
	}
	if first == survey("other:/gv0", t.TempDir()) {
		t.Error("the files of another server count as the same")
	}
}

func TestChosenShareNeedsNoContainer(t *testing.T) {
	r := newRig(t, 1)
	r.Restricted = true
	r.Host.Config.Volumes.BindPaths = nil
	r.Host.Config.Volumes.TaskBinds = true
	point := r.Binds + "/share"
	r.mountShare("a:/gv0", t.TempDir(), point)
	r.write(r.Binds, files{"share/app/rows": "good", "local/rows": "1"})
	require.NoError(t, os.Symlink("app", point+"/link"))
	chosen := func(request node.Request) node.Request {
		request.Mounts[0].ChosenShare = true
		return request
	}
	r.fails("on a shared file system", backupOf(workload.Live, bind(point+"/app")))
	r.fails("volumes.bind_paths", chosen(backupOf(workload.Live, bind(r.Binds+"/local"))))
	r.fails("a symbolic link", chosen(backupOf(workload.Live, bind(point+"/link"))))
	c := r.must(chosen(backupOf(workload.Live, bind(point+"/app")))).Copies[0]
	c.Parts[0].Data = bind(point + "/new")
	r.must(chosen(r.restoreOf(c)))
	r.want(point+"/new", files{"rows": "good"})
}

func TestShareRefusesBeforeTheRestore(t *testing.T) {
	for flag, op := range map[string]node.Op{"-r": node.Check, "--chown-deny": node.Fetch} {
		t.Run(flag, func(t *testing.T) {
			r := newRig(t, 1)
			brick := t.TempDir()
			r.write(brick, files{"app/rows": "good"})
			r.mountShare("a:/gv0", brick, r.Binds, flag)
			restore := r.restoreOf(r.must(backupOf(workload.Live, bind(filepath.Join(r.Binds, "app")))).Copies[0])
			restore.KeepOld = true
			r.fails("no_root_squash", onShare(op, restore))
			r.want(brick+"/app/rows", files{"": "good"})
		})
	}
}
