package node

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
)

// Server is a directory of a database server.
type Server struct {
	// Dir is relative to the mount.
	Dir string `json:"dir"`
	// Auxiliary means that the directory belongs to a server whose main directory is elsewhere.
	Auxiliary bool `json:"auxiliary,omitempty"`
	// Alone means that the mount has nothing but this directory.
	Alone bool `json:"alone,omitempty"`
}

type databaseFile struct {
	pattern, name       string
	isServer, auxiliary bool
}

// databaseFiles are the files by which a database is recognized.
var databaseFiles = []databaseFile{
	{pattern: "PG_VERSION", name: "PostgreSQL", isServer: true},
	{pattern: "archive_status", name: "PostgreSQL", isServer: true, auxiliary: true},   // the WAL
	{pattern: "PG_[0-9]*_[0-9]*", name: "PostgreSQL", isServer: true, auxiliary: true}, // a tablespace
	{pattern: "ibdata1", name: "MySQL or MariaDB", isServer: true},
	{pattern: "WiredTiger", name: "MongoDB", isServer: true},
	{pattern: "appendonlydir", name: "Redis"},
	{pattern: "MANIFEST-[0-9]*", name: "LevelDB or RocksDB"},
	{pattern: "*.sqlite", name: "SQLite"},
	{pattern: "*.sqlite3", name: "SQLite"},
	{pattern: "*.db", name: "SQLite or BoltDB"},
}

// The search for databases reads only the first entries near the top, because a volume may have millions.
const (
	searchedDepth   = 3
	searchedEntries = 100
)

func recognize(names ...string) (databaseFile, bool) {
	for _, known := range databaseFiles {
		if slices.ContainsFunc(names, func(name string) bool { matches, _ := filepath.Match(known.pattern, name); return matches }) {
			return known, true
		}
	}
	return databaseFile{}, false
}

// search calls found for each directory with a known file. It does not look inside a server's directory.
func search(path string, depth int, alone bool, found func(dir string, known databaseFile, alone bool)) {
	if info, err := os.Lstat(path); err != nil || !info.IsDir() || depth == 0 {
		return
	}
	names, _ := dataEntries(path, searchedEntries) // an unreadable directory is reported by the copy
	known, ok := recognize(names...)
	if ok {
		found(path, known, alone)
	}
	for i := 0; i < len(names) && !known.isServer; i++ {
		search(filepath.Join(path, names[i]), depth-1, alone && len(names) == 1, found)
	}
}

// findDatabases returns the values of Found.Database and Found.Servers.
func findDatabases(path string) (name string, servers []Server) {
	single, _ := recognize(filepath.Base(path))
	name = single.name
	search(path, searchedDepth, true, func(dir string, known databaseFile, alone bool) {
		name = cmp.Or(name, known.name)
		if rel, err := filepath.Rel(path, dir); err == nil && known.isServer {
			servers = append(servers, Server{rel, known.auxiliary, alone})
		}
	})
	return name, servers
}
