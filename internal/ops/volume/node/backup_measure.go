package node

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/datadir"
)

// totals describe a file or a directory with its contents.
type totals struct {
	// files does not count directories. size and allocated are in bytes.
	files, size, allocated int64
	// changed counts the files and directories that have changed since a time.
	changed int64
	// acls counts the files and directories for which hasACL is true.
	acls int64
	// modified is the newest modification time of a regular file, in whole seconds, because a copy may lose the rest.
	modified time.Time
	// wal is PostgreSQL's log, and databaseLogs are the logs of other databases. No file is in two of these amounts.
	wal, databaseLogs, transient volumes.Amount
}

// measure describes the files that the patterns do not exclude. If live is not zero, it is when a live copy began.
func (s source) measure(live time.Time, exclude []string) (volumes.Measurement, error) {
	t, err := s.tally(live, exclude)
	servers, databases := findServers(s.path, s.own)
	return volumes.Measurement{
		Files: t.files, Size: t.size, Allocated: t.allocated, Changed: t.changed, Modified: t.modified, ACLs: t.acls,
		WAL: t.wal, Transient: &t.transient, DatabaseLogs: &t.databaseLogs, NAS: s.measureNAS(exclude),
		Owner: ownerOf(s.path), FileSystem: describeFileSystem(s.path), Created: birthTime(s.volumeDir),
		DatabaseCreated: s.databaseCreated(), Servers: servers, UserDatabases: databases,
	}, err
}

// tally spares the walk if the last listing has exactly the same files.
func (s source) tally(live time.Time, exclude []string) (totals, error) {
	c := newCounter(live, s.isTransient)
	if s.listed == nil || len(exclude)+len(s.withheld) > 0 {
		err := c.walk(s.path, append(s.ownPatterns(), exclude...))
		return c.totals, err
	}
	for path, e := range s.listed.entries {
		c.add(path, e)
	}
	for path, e := range s.listed.sockets {
		c.add(path, e)
	}
	return c.totals, nil
}

// tally skips what is removed meanwhile, and what the patterns exclude.
func tally(path string, exclude ...string) (totals, error) {
	c := newCounter(time.Time{}, func(string) bool { return false })
	err := c.walk(path, exclude)
	return c.totals, err
}

// counter also counts the transient files, and the changes after since, unless that is zero.
type counter struct {
	totals
	since       time.Time
	isTransient func(path string) bool
	// tomorrow limits modified, because a time in the future would hide all later writes.
	tomorrow time.Time
}

func newCounter(since time.Time, isTransient func(path string) bool) *counter {
	return &counter{since: since, isTransient: isTransient, tomorrow: time.Now().Add(24 * time.Hour)}
}

func (c *counter) walk(path string, exclude []string) error {
	return filepath.WalkDir(path, func(name string, e fs.DirEntry, err error) error {
		if name != path && (datadir.IsDeletedOnNFS(name) || workload.MatchesFile(exclude, name[len(path)+1:])) {
			if e.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			return nil
		} else if err != nil {
			return err
		}
		var st unix.Stat_t
		if err := unix.Lstat(name, &st); err != nil {
			return unlessGone("lstat", name, err)
		}
		c.add(name, newEntry(&st))
		return nil
	})
}

func (c *counter) add(path string, e entry) {
	c.allocated += e.allocated
	if hasACL(path) {
		c.acls++
	}
	if !c.since.IsZero() && !time.Unix(0, e.ctime).Before(c.since) {
		c.changed++
	}
	if e.isDir() {
		return
	}

	c.files++
	c.size += e.size
	if at := time.Unix(0, e.mtime).UTC().Truncate(time.Second); e.isRegular() && at.After(c.modified) && at.Before(c.tomorrow) {
		c.modified = at
	}
	switch {
	case isWAL(path):
		c.wal.Files++
		c.wal.Size += e.size
	case c.isTransient(path):
		c.transient.Files++
		c.transient.Size += e.size
	case e.isRegular() && isDatabaseLog(path):
		c.databaseLogs.Files++
		c.databaseLogs.Size += e.size - pendingGrowth(path)
	}
}

// ownerOf returns the zero value for a path that does not exist.
func ownerOf(path string) volumes.Owner {
	var st unix.Stat_t
	_ = unix.Stat(path, &st)
	return volumes.Owner{UID: st.Uid, GID: st.Gid, Mode: st.Mode & 0o7777}
}

// device returns 0 for a path that does not exist.
func device(path string) uint64 {
	var st unix.Stat_t
	_ = unix.Stat(path, &st)
	return st.Dev
}

// topOf returns the highest directory above path that is on the same file system.
func topOf(path string) string {
	for own := device(path); path != "/" && device(filepath.Dir(path)) == own; {
		path = filepath.Dir(path)
	}
	return path
}

// describeFileSystem uses no device number, because that may change with each boot.
func describeFileSystem(path string) string {
	var st unix.Statfs_t
	_ = unix.Statfs(path, &st) // type 0 differs from every real one
	top := topOf(path)
	return fmt.Sprintf("%x %d %s", st.Type, max(birthTime(top).Unix(), 0), top)
}

// birthTime returns the zero time if the file system does not record it.
func birthTime(path string) time.Time {
	var st unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &st) != nil || st.Mask&unix.STATX_BTIME == 0 {
		return time.Time{}
	}
	return time.Unix(st.Btime.Sec, int64(st.Btime.Nsec)).UTC()
}
