package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// share is the network or cluster file system of a path. It is zero for local data.
type share struct {
	// name is Found.Share, and identity is Found.Shared.
	name, identity string
	// server and export are as in workload.SharedData.
	server, export string
	// isDeclared means that the type of the file system does not show whether it is shared.
	isDeclared bool
}

func (l location) isOnShare() bool { return l.share.name != "" }

// mountedShare returns the share that is mounted at or above a path without symbolic links. It includes the mounts that only
// the policy can declare as shares.
func mountedShare(path string) share {
	switch m := mountAt(path); {
	case workload.IsSharedFileSystem(m.kind):
		found := share{name: m.point, identity: identify(m.kind, filepath.Join("/", m.export, m.inner(path)), path)}
		if slices.Contains([]string{"nfs", "nfs4", "cifs", "smb3"}, m.kind) {
			found.server, _ = workload.ParseExport(m.source, m.options)
		}
		if found.server != "" {
			found.export = filepath.Join("/", m.export, m.root)
		}
		return found
	case mounts.IsLocal(m.kind), m.kind == "autofs", len(m.point) <= len("/"):
		return share{}
	default:
		return share{name: m.point, identity: identifyDeclared(m.point, path), isDeclared: true}
	}
}

// identifyDeclared does not use the source of the mount, because the guests of two hosts may have the same tag for different
// disks. It uses the inode number and a time of change, which no copy preserves. It takes the oldest time that it finds, since
// that is the least likely to change while the nodes answer.
func identifyDeclared(point, path string) string {
	const maxEntries = 100
	var own unix.Stat_t
	_ = unix.Stat(path, &own) // a missing path differs from each one that exists
	oldest := own.Ctim.Nano()
	names := []string{point}
	entries, _ := readDir(path, maxEntries) // it may be a file
	for _, e := range entries {
		names = append(names, filepath.Join(path, e.Name()))
	}
	for _, name := range names {
		var st unix.Stat_t
		if unix.Lstat(name, &st) == nil {
			oldest = min(oldest, st.Ctim.Nano())
		}
	}
	return digest(fmt.Sprint(own.Ino, " ", oldest))
}

func isOnMountedShare(path string) bool { return mountedShare(path) != share{} }

// exportOf removes the server or the device from the source of a mount, because each node may name it differently.
func exportOf(source string) string {
	if unc, isSMB := strings.CutPrefix(source, "//"); isSMB {
		_, export, _ := strings.Cut(unc, "/")
		return export
	}
	if strings.HasPrefix(source, "/dev/") {
		return ""
	}
	return source[strings.LastIndexAny(source, ":=")+1:]
}

// identify tells two servers with the same export apart by the inode number, if all clients see the same one.
func identify(kind, onServer, path string) string {
	var st unix.Stat_t
	if slices.Contains([]string{"nfs", "nfs4", "ceph", "fuse.ceph-fuse", "fuse.glusterfs", "gfs2", "ocfs2"}, kind) {
		_ = unix.Stat(path, &st) // a missing path is not backed up
	}
	return digest(fmt.Sprint(onServer, " ", st.Ino))
}

// exportsFile has the active exports of this host's NFS server, see exportfs(8).
const exportsFile = "/var/lib/nfs/etab"

// exportedShare returns the share of a path that other nodes mount from this host.
func exportedShare(exports string, table mountTable, path string) share {
	for _, name := range table.namesOf(path) {
		for line := range strings.Lines(exports) {
			export, _, _ := strings.Cut(line, "\t")
			export = mounts.Unescape(export)
			if export == "/" || !volumes.IsWithin(name, export) { // the root would include each bare mount point
				continue
			}
			if name != path {
				export = table.at(path).point
			}
			return share{name: export, identity: identify("nfs", name, path)}
		}
	}
	return share{}
}

// findShare returns the share of a path of the host. It fails if m belongs on a share, but the path is on none.
func findShare(m Mount, path string) (share, error) {
	found := mountedShare(path)
	if !m.Shared && found.isDeclared && !m.ChosenShare {
		return share{}, nil
	}
	if !m.Shared {
		return found, nil
	}
	if found == (share{}) || found.isDeclared {
		exports, _ := os.ReadFile(exportsFile) // most hosts export nothing
		found = cmp.Or(exportedShare(string(exports), readMounts(), path), found)
	}
	if found == (share{}) {
		return found, notMounted(m)
	}
	return found, nil
}

func notMounted(m Mount) error {
	remedy := "Mount the share on that host"
	if m.Kind == workload.Volume {
		remedy += ", or create the volume there with the options of the share"
	}
	return fmt.Errorf("%w. %s. If the data has become local, run `swarmdr volume policy --remove %s`", ErrNotMounted, remedy, sanitize.ShellWord(m.Source))
}

// locateOnHost completes the location of a path that is not Docker's own.
func (w *worker) locateOnHost(ctx context.Context, l *location, m Mount, path string) (err error) {
	l.onHost = true
	l.named = filepath.Clean(path)
	if err := w.needed.add(ctx, path); err != nil {
		return err
	}
	l.path, err = resolve(path)
	if err != nil && m.Shared && !errors.Is(err, fs.ErrPermission) { // its client has died, or its automount has failed
		return fmt.Errorf("%w (%v). Mount the share on that host again", ErrNotMounted, err)
	}
	if err != nil {
		return err
	}
	if err := w.needed.add(ctx, l.path); err != nil { // a link or an automount may have led to other mounts
		return err
	}
	l.share, err = findShare(m, l.path)
	return err
}

// checkStillMounted notices a share that was unmounted during the request.
func (l location) checkStillMounted(d workload.Data) error {
	if !l.isOnShare() || !l.onHost {
		return nil
	}
	_, err := findShare(Mount{Part: volumes.Part{Data: d, Shared: true}}, l.path)
	return err
}
