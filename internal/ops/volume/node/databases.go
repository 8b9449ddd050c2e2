package node

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"unicode/utf8"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/datadir"
)

// The names of the database servers that swarmdr can dump by itself.
const (
	PostgreSQL = "PostgreSQL"
	MySQL      = "MySQL or MariaDB"
)

// Database is a file or a directory that must not be copied while it is written to.
type Database struct {
	Name string `json:"name"`
	// Path is relative to the mount.
	Path string `json:"path"`
	// Server means that a dump can replace the directory. Auxiliary means that the server's main directory is
	// elsewhere, and Alone that the mount has nothing else.
	Server    bool `json:"server,omitempty"`
	Auxiliary bool `json:"auxiliary,omitempty"`
	Alone     bool `json:"alone,omitempty"`
	// Size is in bytes. Reflinks means that its file system may copy it in constant time.
	Size     int64 `json:"size"`
	Files    int64 `json:"files"`
	Reflinks bool  `json:"reflinks,omitempty"`
}

// redisSave is the file into which Redis and Valkey periodically save their keys.
const redisSave = "dump.rdb"

// markers are the entries by which the directory of a database is recognized. The first match counts.
var markers = []struct {
	pattern string
	Database
}{
	{"PG_VERSION", Database{Name: PostgreSQL, Server: true}},
	{"archive_status", Database{Name: PostgreSQL, Server: true, Auxiliary: true}},   // the WAL
	{"PG_[0-9]*_[0-9]*", Database{Name: PostgreSQL, Server: true, Auxiliary: true}}, // a tablespace
	{"ibdata1", Database{Name: MySQL, Server: true}},
	{"ib_logfile0", Database{Name: MySQL, Server: true, Auxiliary: true}},
	{"#innodb_redo", Database{Name: MySQL, Server: true, Auxiliary: true}},
	{"WiredTiger", Database{Name: "MongoDB", Server: true}},
	{"appendonlydir", Database{Name: volumes.Redis}},
	{"appendonly.aof", Database{Name: volumes.Redis}},
	{"MANIFEST-[0-9][0-9][0-9][0-9][0-9][0-9]*", Database{Name: volumes.LevelDB}},
	{"write.lock", Database{Name: "Lucene or Elasticsearch"}},
}

func recognizeDir(entries []os.DirEntry) (Database, bool) {
	for _, m := range markers {
		if slices.ContainsFunc(entries, func(e os.DirEntry) bool { matches, _ := filepath.Match(m.pattern, e.Name()); return matches }) {
			return m.Database, true
		}
	}
	return Database{}, false
}

// safeReadFlags open a file that a container may have replaced by a link or a FIFO.
const safeReadFlags = os.O_RDONLY | syscall.O_NOFOLLOW | syscall.O_NONBLOCK

// recognizeFile reads the header of a file that consists of whole pages. It returns "" for any other file.
func recognizeFile(path string, info os.FileInfo) (string, error) {
	const minPage = 512
	if !info.Mode().IsRegular() {
		return "", nil
	}
	if slices.Contains([]string{".sqlite", ".sqlite3"}, filepath.Ext(path)) { // it may be encrypted, or still empty
		return volumes.SQLite, nil
	}
	if info.Size() == 0 || info.Size()%minPage != 0 {
		return "", nil
	}
	f, err := os.OpenFile(path, safeReadFlags|syscall.O_NOATIME, 0)
	if errors.Is(err, syscall.EPERM) { // O_NOATIME is only for the owner
		f, err = os.OpenFile(path, safeReadFlags, 0)
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	header := make([]byte, 20)
	_, err = f.Read(header) // zeros match nothing
	switch {
	case bytes.HasPrefix(header, []byte("SQLite format 3\x00")):
		return volumes.SQLite, nil
	case bytes.Equal(header[16:], []byte{0xed, 0xda, 0x0c, 0xed}):
		return "BoltDB", nil
	}
	return "", err
}

// maxUnread limits the size of a result.
const maxUnread = 100

// noteUnread records an entry that could not be read, unless it was removed, replaced or truncated during the
// search.
func (f *Found) noteUnread(name string, err error) {
	isChange := slices.ContainsFunc([]error{io.EOF, os.ErrNotExist, syscall.ENOTDIR, syscall.ELOOP}, func(e error) bool { return errors.Is(err, e) })
	if err != nil && !isChange && len(f.Unread) < maxUnread {
		f.Unread = append(f.Unread, Unread{name, err.Error()})
	}
}

// Unread is a file or a directory that may be a database. Path is relative to the mount.
type Unread struct {
	Path  string `json:"path"`
	Error string `json:"error"`
}

// maxSearched limits the search, because a volume may have millions of entries. It takes the top levels first.
const maxSearched = 200_000

// searchedDir is relative to the mount. database is an index in Found.Databases, or -1 outside of them.
type searchedDir struct {
	path     string
	alone    bool
	database int
}

// search sets the size and the databases of a mount, apart from some directories inside it.
func (f *Found) search(except, patterns []string) { f.searchUpTo(maxSearched, except, patterns) }

// hasDatabase is quick, because it looks only at the top levels of a directory. It is true if it cannot tell.
func hasDatabase(dir string) bool {
	const entries = 2000
	f := Found{Path: dir}
	f.searchUpTo(entries, nil, nil)
	return len(f.Databases)+len(f.Unread) > 0
}

func (f *Found) searchUpTo(limit int, except, patterns []string) {
	reflinks := mayHaveReflinks(f.Path)
	if info, err := os.Stat(f.Path); err == nil && !info.IsDir() {
		f.addFile(".", info, -1, reflinks)
		return
	}
	for queue, left := []searchedDir{{".", true, -1}}, limit; len(queue) > 0 && !f.SearchTruncated; queue = queue[1:] {
		dir := queue[0]
		entries, err := readDir(filepath.Join(f.Path, dir.path), left)
		if dir.database < 0 {
			f.noteUnread(dir.path, err)
		}
		left -= len(entries)
		f.SearchTruncated = left == 0
		entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return slices.Contains(except, filepath.Join(f.Path, dir.path, e.Name())) })
		if d, ok := recognizeDir(entries); ok && dir.database < 0 {
			d.Path = dir.path
			d.Alone = dir.alone
			d.Reflinks = reflinks
			dir.database = len(f.Databases)
			f.Databases = append(f.Databases, d)
		}
		for _, e := range entries {
			name := filepath.Join(dir.path, e.Name())
			if dir.database < 0 {
				f.noteMatches(name, patterns)
			}
			if e.IsDir() {
				queue = append(queue, searchedDir{name, dir.alone && len(entries) == 1, dir.database})
			} else if info, err := e.Info(); err == nil {
				f.addFile(name, info, dir.database, reflinks)
			} else if dir.database < 0 {
				f.noteUnread(name, err)
			}
		}
	}
}

func (f *Found) noteMatches(name string, patterns []string) {
	for _, pattern := range patterns {
		if !slices.Contains(f.Matched, pattern) && workload.MatchesFile([]string{pattern}, name) {
			f.Matched = append(f.Matched, pattern)
		}
	}
}

func (f *Found) addFile(name string, info os.FileInfo, database int, reflinks bool) {
	f.Size += info.Size()
	if database >= 0 {
		f.Databases[database].Size += min(info.Size(), info.Sys().(*syscall.Stat_t).Blocks*512) // it may be sparse
		f.Databases[database].Files++
		return
	}
	f.SavedRedis = f.SavedRedis || name == redisSave
	kind, err := recognizeFile(filepath.Join(f.Path, name), info)
	f.noteUnread(name, err)
	if kind != "" {
		f.Databases = append(f.Databases, Database{Name: kind, Path: name, Size: info.Size(), Files: 1, Reflinks: reflinks})
	}
}

func readDir(path string, limit int) ([]os.DirEntry, error) {
	dir, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	entries, err := dir.ReadDir(limit)
	return slices.DeleteFunc(entries, func(e os.DirEntry) bool { return !datadir.IsData(e.Name()) }), err
}

// maxReported limits the databases in the result of a survey.
const maxReported = 100

// summarize replaces the databases beyond maxReported by one for the whole mount, apart from servers. It also keeps a dump
// from replacing a directory whose name JSON would change.
func (f *Found) summarize() {
	var reported []Database
	rest := Database{Path: "."}
	for _, d := range f.Databases {
		d.Server = d.Server && utf8.ValidString(d.Path)
		if len(reported) < maxReported || (d.Server && len(reported) < 2*maxReported) {
			reported = append(reported, d)
			continue
		}
		rest.Name = d.Name
		rest.Size += d.Size
		rest.Files += d.Files
	}
	if rest.Name != "" {
		reported = append(reported, rest)
	}
	f.Databases = reported
}
