package health

import (
	"cmp"
	"context"
	"io/fs"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/rules/cause"
)

// lostAddr returns the address of this manager if its host no longer has it.
func lostAddr(r Result) netip.Addr {
	for _, v := range r.Verdict.View.Voters {
		if addr, err := netip.ParseAddrPort(v.Addr); err == nil && v.ID == r.Members.Self && v.Facts != nil && v.Facts.Moved {
			return addr.Addr()
		}
	}
	return netip.Addr{}
}

func hostAddrs() (addrs []cause.Addr) {
	interfaces, _ := net.Interfaces()
	for _, i := range interfaces {
		if i.Flags&net.FlagUp == 0 || strings.HasPrefix(i.Name, "docker") || strings.HasPrefix(i.Name, "br-") {
			continue
		}
		all, _ := i.Addrs()
		for _, a := range all {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil && prefix.Addr().IsGlobalUnicast() {
				addrs = append(addrs, cause.Addr{Interface: i.Name, Prefix: prefix})
			}
		}
	}
	return addrs
}

func statDisk(dir string) cause.Disk {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return cause.Disk{}
	}
	return cause.Disk{Size: int64(st.Blocks) * st.Bsize, Free: int64(st.Bavail) * st.Bsize, NoInodes: st.Files > 0 && st.Ffree == 0}
}

const (
	searchTimeout = time.Second
	shownFiles    = 5
	minFileSize   = 1e6
)

// largestFiles searches the file system of the swarm directory dir, except dir itself. It begins
// with the usual places, and is partial if it times out.
func largestFiles(ctx context.Context, dir string) (largest []cause.File, partial bool) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	dir, _ = filepath.Abs(dir)
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}
	root := filepath.Dir(dir)
	device := deviceOf(dir)
	top := root
	for top != "/" && deviceOf(filepath.Dir(top)) == device {
		top = filepath.Dir(top)
	}
	searched := []string{dir}
	for _, from := range []string{filepath.Join(root, "containers"), "/var/log", filepath.Join(root, "volumes"), root, top} {
		_ = filepath.WalkDir(from, func(path string, d fs.DirEntry, _ error) error {
			if partial = ctx.Err() != nil; partial || d == nil {
				return fs.SkipAll
			}
			var st syscall.Stat_t
			foreign := syscall.Lstat(path, &st) != nil || st.Dev != device
			switch {
			case d.IsDir() && (foreign || slices.Contains(searched, path)):
				return fs.SkipDir
			case d.Type().IsRegular() && !foreign && st.Blocks*512 >= minFileSize:
				largest = append(largest, cause.File{Path: path, Size: st.Blocks * 512})
			}
			return nil
		})
		searched = append(searched, from)
	}
	slices.SortFunc(largest, func(a, b cause.File) int { return cmp.Compare(b.Size, a.Size) })
	return largest[:min(len(largest), shownFiles)], partial
}

func deviceOf(path string) uint64 {
	var st syscall.Stat_t
	_ = syscall.Stat(path, &st) // a missing file has no device
	return st.Dev
}
