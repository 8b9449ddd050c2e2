package node

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// mountEntry shows the directory root of a file system at point. export names that file system on its server.
type mountEntry struct {
	device, root, point, kind, export string
	// source and options are as for mount(8).
	source, options string
}

// inner returns the path in the file system for a path at or below the mount point.
func (m mountEntry) inner(path string) string { return filepath.Join(m.root, path[len(m.point):]) }

// mountTable has the mounts of this process, the later ones last.
type mountTable []mountEntry

// readMounts returns an empty table if the kernel's cannot be read.
func readMounts() mountTable { return newMountTable(mounts.Read()) }

func newMountTable(all mounts.Table) (table mountTable) {
	for _, one := range all {
		m := mountEntry{one.Device, one.Root, one.Point, one.Kind, exportOf(one.Source), one.Source, one.Options}
		if m.kind == "nfs" || m.kind == "nfs4" { // all exports of a server's disk show the same device, and the root "/"
			m.root = filepath.Join("/", m.export, m.root)
			m.export = ""
		}
		table = append(table, m)
	}
	return table
}

// mountAt returns the mount that has a path without symbolic links.
func mountAt(path string) mountEntry {
	if m := readMounts().at(path); m.kind != "autofs" {
		return m
	}
	_, _ = os.Stat(path + "/.") // only a lookup inside an idle automount mounts it
	return readMounts().at(path)
}

// at returns the mount that has a path.
func (table mountTable) at(path string) (found mountEntry) {
	for _, m := range table {
		if volumes.IsWithin(path, m.point) && len(m.point) >= len(found.point) {
			found = m
		}
	}
	return found
}

// locate returns the file system of a path, and its path in that file system.
func (table mountTable) locate(path string) (device, inner string) {
	m := table.at(path)
	return m.device, m.inner(path)
}

// namesOf returns a path, and the other names that bind mounts give it. Its directory must have no symbolic links.
func (table mountTable) namesOf(path string) []string {
	names := []string{path}
	device, inner := table.locate(path)
	for _, m := range table {
		if m.device != device || !volumes.IsWithin(inner, m.root) {
			continue
		}
		name := filepath.Join(m.point, inner[len(m.root):])
		otherDevice, otherInner := table.locate(name) // another mount may hide it
		if otherDevice == device && otherInner == inner && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// inside returns the mount points below a directory.
func (table mountTable) inside(dir string) (points []string) {
	for _, m := range table {
		if m.point != dir && volumes.IsWithin(m.point, dir) {
			points = append(points, m.point)
		}
	}
	return points
}
