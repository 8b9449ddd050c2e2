package file

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// lowSpace is the free space below which Check warns, in bytes.
const lowSpace = 1 << 30

var _ snapshot.Checker = (*Store)(nil)

// Check implements snapshot.Checker. It creates the directory like Put.
func (s *Store) Check(ctx context.Context) snapshot.Report {
	var r snapshot.Report
	err := s.Ready(ctx)
	if errors.Is(err, mounts.ErrBlocked) {
		r.Fail("mounted", err.Error(), "check its server, and the network to it")
		return r
	}
	if errors.Is(err, ErrStaleMount) {
		r.Fail("mounted", err.Error(), "mount the disk, then run `systemctl restart swarmdr`")
		return r
	}
	if errors.Is(err, ErrMissing) {
		r.Fail("mounted", err.Error(), "mount the disk; if the store is intentionally new, run: rm "+s.record)
		return r
	}
	if errors.Is(err, errkind.StoreFull) {
		r.Fail("sync", err.Error(), "free space on the store's disk, or enlarge it")
		return r
	}
	if err != nil {
		r.Fail("sync", err.Error(), "make sure that the directory is writable and its disk is healthy")
		return r
	}
	r.OK("sync", "a file and its directory were synced")
	r = append(r, snapshot.Probe(ctx, s, "check-"+rand.Text())...)
	disk, err := ask(ctx, s, func() (disk snapshot.Report, _ error) {
		s.checkSpace(&disk)
		s.checkMode(&disk)
		s.checkMemory(&disk)
		return disk, nil
	})
	if err != nil {
		r.Warn("disk", err.Error(), "")
	}
	return append(r, disk...)
}

func (s *Store) checkSpace(r *snapshot.Report) {
	free, err := durable.Free(s.dir)
	seen := units.MiB(free) + " are free"
	switch {
	case err != nil:
		r.Warn("free space", err.Error(), "check with df")
	case free < lowSpace:
		r.Warn("free space", seen, "free disk space, or expire snapshots")
	default:
		r.OK("free space", seen)
	}
}

func (s *Store) checkMode(r *snapshot.Report) {
	info, err := os.Stat(s.dir)
	switch {
	case err != nil:
		r.Warn("mode", err.Error(), "")
	case isWritableByOthers(info):
		r.Warn("mode", fmt.Sprintf("other users can write to the directory: %v", info.Mode().Perm()), s.modeHint())
	default:
		r.OK("mode", info.Mode().Perm().String())
	}
}

func isWritableByOthers(info os.FileInfo) bool { return info.Mode().Perm()&0o022 != 0 }

func (s *Store) modeHint() string {
	if s.keepsModes() {
		return "chmod go-w " + s.dir
	}
	m := mounts.Read().Of(s.dir)
	switch strings.TrimPrefix(m.Kind, "fuse.") {
	case "cifs", "smb3":
		return "mount " + m.Point + " with the options dir_mode=0755,file_mode=0644"
	case "vfat", "exfat", "ntfs", "ntfs3", "fuseblk":
		return "mount " + m.Point + " with the options dmask=022,fmask=022"
	}
	return "restrict write access in the mount options of " + m.Point + ", or on its server"
}

// keepsModes reports whether a new directory with the mode 0700 is protected from other users' writes.
func (s *Store) keepsModes() bool {
	probe, err := os.MkdirTemp(s.dir, durable.Partial+"mode-")
	if err != nil {
		return false
	}
	info, err := os.Stat(probe)
	_ = os.Remove(probe) // an empty directory does no harm
	return err == nil && !isWritableByOthers(info)
}

// checkMemory warns of file systems that lose everything in a power cut.
func (s *Store) checkMemory(r *snapshot.Report) {
	var st unix.Statfs_t
	err := unix.Statfs(s.dir, &st)
	switch {
	case err != nil:
		r.Warn("disk", err.Error(), "")
	case st.Type == unix.TMPFS_MAGIC || st.Type == unix.RAMFS_MAGIC:
		r.Warn("disk", "the directory is in memory", "keep snapshots on a disk, preferably of another machine")
	default:
		r.OK("disk", "the directory is on a persistent file system")
	}
}
