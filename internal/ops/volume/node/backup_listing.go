package node

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/datadir"
)

// entry is the metadata of a file or a directory. If it is the same before and after a time, and the entry is not
// doubtful, then so are the contents. That holds only after the file system was synced, which makes the next write
// through mmap change the ctime.
type entry struct {
	id              fileID
	ctime, mtime    int64 // in nanoseconds
	size, allocated int64 // in bytes
	mode            uint32
	hasLinks        bool
	// doubtful means that its file system may hide a change.
	doubtful bool
}

func newEntry(st *unix.Stat_t) entry {
	e := entry{id: fileID{st.Dev, st.Ino}, ctime: st.Ctim.Nano(), mtime: st.Mtim.Nano(), size: st.Size, allocated: st.Blocks * 512, mode: st.Mode}
	e.hasLinks = st.Nlink > 1 && !e.isDir()
	return e
}

// fileID shows that a path was replaced. It does not identify a file, because a share may span several file systems of its server.
type fileID struct{ device, inode uint64 }

func (e entry) isDir() bool     { return e.mode&unix.S_IFMT == unix.S_IFDIR }
func (e entry) isRegular() bool { return e.mode&unix.S_IFMT == unix.S_IFREG }

// key is equal for the names of one file. It omits the allocated space, which XFS changes when it writes a file's pages to the disk.
func (e entry) key() entry {
	e.allocated = 0
	return e
}

func (e entry) isSame(other entry) bool { return e.key() == other.key() }

// listing has the entries of a mount by their absolute paths.
type listing struct {
	entries map[string]entry
	// trusted has a path on each file system whose times show every change.
	trusted []string
	// sockets are not among the entries, because restic skips them.
	sockets         map[string]entry
	hasDeletedOnNFS bool
	took            time.Duration
}

func (l listing) isSame(other listing) bool {
	return maps.EqualFunc(l.entries, other.entries, entry.isSame)
}

// showsEveryChange is true for the file systems on which TestInstantUnderWrites shows that. tmpfs hides writes
// through mmap.
func showsEveryChange(fd int) bool {
	var st unix.Statfs_t
	return unix.Fstatfs(fd, &st) == nil && slices.Contains([]uint32{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC}, uint32(st.Type))
}

type lister struct {
	listing
	isExcluded func(path string) bool
	isTrusted  map[uint64]bool // by device
}

// list follows no symbolic link. It skips what is removed meanwhile, and sockets, as restic does.
func list(root string, isExcluded func(path string) bool) (listing, error) {
	begin := time.Now()
	l := lister{listing{entries: map[string]entry{}, sockets: map[string]entry{}}, isExcluded, map[uint64]bool{}}
	err := l.add(unix.AT_FDCWD, root, root)
	if _, exists := l.entries[root]; err == nil && !exists {
		err = ErrAbsent
	}
	l.took = time.Since(begin)
	return l.listing, err
}

func (l *lister) add(dir int, name, path string) error {
	var st unix.Stat_t
	if err := unix.Fstatat(dir, name, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return unlessGone("stat", path, err)
	}
	if st.Mode&unix.S_IFMT == unix.S_IFSOCK {
		l.sockets[path] = newEntry(&st)
		return nil
	}
	e := newEntry(&st)
	e.doubtful = !l.trusts(st.Dev, dir, name, path)
	l.entries[path] = e
	if !e.isDir() {
		return nil
	}
	return l.addContents(dir, name, path)
}

func (l *lister) addContents(parent int, name, path string) error {
	fd, err := unix.Openat(parent, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return unlessGone("open", path, err)
	}
	dir := os.NewFile(uintptr(fd), path)
	defer dir.Close()
	names, err := dir.Readdirnames(0)
	if err != nil {
		return unlessGone("read", path, err)
	}
	for _, name := range names {
		inner := filepath.Join(path, name)
		if l.isExcluded(inner) {
			l.hasDeletedOnNFS = l.hasDeletedOnNFS || datadir.IsDeletedOnNFS(name)
			continue
		}
		if err := l.add(fd, name, inner); err != nil {
			return err
		}
	}
	return nil
}

func (l *lister) trusts(device uint64, dir int, name, path string) bool {
	if isTrusted, isKnown := l.isTrusted[device]; isKnown {
		return isTrusted
	}
	fd, err := unix.Openat(dir, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd) //nolint:errcheck // nothing was written
	l.isTrusted[device] = showsEveryChange(fd)
	if l.isTrusted[device] {
		l.trusted = append(l.trusted, path)
	}
	return l.isTrusted[device]
}

func unlessGone(op, path string, err error) error {
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) {
		return nil
	}
	return &fs.PathError{Op: op, Path: path, Err: err}
}

// settledAt returns when the newest ctime is so old that any further write must get another one.
func (l listing) settledAt() time.Time {
	// The clock of a file system advances in ticks, and a write sets the ctime before it copies its data.
	const margin = 250 * time.Millisecond
	var newest int64
	for _, e := range l.entries {
		if !e.doubtful {
			newest = max(newest, e.ctime)
		}
	}
	at := time.Unix(0, min(newest, time.Now().UnixNano())).Add(margin)
	if newest%int64(time.Second) == 0 { // ext4 with small inodes keeps only seconds
		at = at.Add(time.Second)
	}
	return at
}
