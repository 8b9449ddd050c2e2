// Package mounts reads the mount table, and keeps a mount that blocks from holding up anything else.
package mounts

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// Mount is a line of mountinfo, see proc_pid_mountinfo(5). It shows the directory Root of a file system at Point.
type Mount struct {
	ID, Parent, Device, Root, Point, Kind, Source string
	// Options are the options of the file system.
	Options string
	// subpath is the path below Point that probes visit. It is empty or begins with a slash.
	subpath string
}

// Table has the mounts of a process.
type Table []Mount

// Read returns the mounts of this process, or none if the kernel's table cannot be read.
func Read() Table {
	// mountinfo.GetMounts reads the table of the calling thread, which may have its own mount namespace.
	text, _ := os.ReadFile("/proc/self/mountinfo")
	return Parse(string(text))
}

// Unescape decodes a path in the kernel's tables.
var Unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace

// Parse returns no mounts for a malformed table.
func Parse(text string) (all Table) {
	lines, _ := mountinfo.GetMountsFromReader(strings.NewReader(text), nil)
	for _, m := range lines {
		all = append(all, Mount{
			ID: strconv.Itoa(m.ID), Parent: strconv.Itoa(m.Parent), Device: fmt.Sprintf("%d:%d", m.Major, m.Minor),
			Root: m.Root, Point: m.Mountpoint, Kind: m.FSType, Source: m.Source, Options: m.VFSOptions,
		})
	}
	return all
}

// Contains reports whether a clean path is at or below the mount point.
func (m Mount) Contains(path string) bool {
	return m.Point == "/" || path == m.Point || strings.HasPrefix(path, m.Point+"/")
}

// At returns the mount in which a lookup of a path without symbolic links ends. Of two mounts with one parent, the one with
// the shorter mount point covers the other.
func (all Table) At(path string) (top Mount, ok bool) {
	var onPath Table
	for _, m := range all {
		if m.Contains(path) {
			onPath = append(onPath, m)
		}
	}
	slices.SortStableFunc(onPath, func(a, b Mount) int { return len(a.Point) - len(b.Point) })
	if len(onPath) == 0 || onPath[0].Point != "/" {
		return Mount{}, false
	}
	top = onPath[0]
	for range onPath {
		if i := slices.IndexFunc(onPath, func(m Mount) bool { return m.Parent == top.ID && m.ID != top.ID }); i >= 0 {
			top = onPath[i]
		}
	}
	return top, true
}

// Of returns the mount of an absolute path, which need not exist. It follows symbolic links only on local disks, and so
// does not block. The result remembers the path for its probes, so compare such mounts by ID.
func (all Table) Of(path string) Mount {
	const maxLinks = 40
	dir := "/"
	rest := strings.Split(path, "/")
	for links := 0; len(rest) > 0 && links < maxLinks; {
		next := filepath.Join(dir, rest[0])
		if m, _ := all.At(next); m.MayBlock() {
			break
		}
		rest = rest[1:]
		target, err := os.Readlink(next)
		if err != nil {
			dir = next
			continue
		}
		links++
		rest = append(strings.Split(target, "/"), rest...)
		if filepath.IsAbs(target) {
			dir = "/"
		}
	}
	path = filepath.Join(dir, filepath.Join(rest...))
	m, _ := all.At(path)
	if m.MayBlock() {
		m.subpath = strings.TrimPrefix(path, m.Point)
	}
	return m
}

// Below returns the mounts that a walk through a directory would meet.
func (all Table) Below(dir string) (inner Table) {
	for _, m := range all {
		if m.Point == dir || !(Mount{Point: dir}).Contains(m.Point) {
			continue
		}
		if top, _ := all.At(m.Point); top == m {
			inner = append(inner, m)
		}
	}
	return inner
}

// IsLocal reports whether a file system of this type is known to belong to one host. A type that is neither local
// nor shared, such as virtiofs, 9p or mergerfs, can be both.
func IsLocal(kind string) bool {
	return slices.Contains([]string{
		"ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "bcachefs", "f2fs", "jfs", "reiserfs", "nilfs2", "ubifs",
		"vfat", "exfat", "ntfs", "ntfs3", "fuseblk", "overlay", "tmpfs", "ramfs", "rootfs", "squashfs",
	}, kind)
}

// MayBlock reports whether calls may depend on a server. It is false for the root, without which nothing works anyway.
func (m Mount) MayBlock() bool {
	isKernel := slices.Contains([]string{"proc", "sysfs", "devtmpfs"}, m.Kind)
	return len(m.Point) > len("/") && !isKernel && !IsLocal(m.Kind)
}
