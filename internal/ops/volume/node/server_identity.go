package node

// A database server that finds its directory empty initializes it again, and the result may be as large as the lost
// data. An identity tells the two apart. It is a value that the server writes once, so it survives restarts and crashes.
// It also survives a copy of the files, unless it begins with "created ". It does not survive the load of a dump.
//
// An identity contains no path, because a mount may have dated copies of a server's directory that come and go.

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The limits of the search for servers. The image postgres:18 has its directory at depth 2.
const (
	maxServerDepth = 4
	maxServerDirs  = 2000
	// Below the top, the search skips the subdirectories of a directory with more entries, so that uploads or a cache
	// do not use up maxServerDirs.
	maxServerSiblings = 64
)

// findServers returns the identities of the database servers in a mount and of their users' databases. It omits the servers
// that it cannot read. except has the absolute paths of directories to skip.
func findServers(dir string, except []string) (servers, databases []string) {
	if !isDir(dir) {
		return nil, nil
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, nil
	}
	defer func() { _ = root.Close() }()
	queue := []string{"."}
	for i := 0; i < min(len(queue), maxServerDirs); i++ {
		id, isServer := serverIdentity(root, queue[i])
		if id != "" {
			servers = append(servers, id)
		}
		if isServer {
			databases = append(databases, userDatabases(root, queue[i])...)
		}
		if !isServer && strings.Count(queue[i], "/")+1 < maxServerDepth {
			queue = append(queue, serverCandidates(dir, queue[i], except)...)
		}
	}
	return firstDistinct(servers), firstDistinct(databases)
}

func firstDistinct(all []string) []string {
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), maxReported)]
}

// firstUserOID is the lowest number that PostgreSQL gives to an object which initdb has not made.
const firstUserOID = 16384

var mysqlOwnDirectory = regexp.MustCompile(`^([#.].*|mysql|sys|performance_schema|lost\+found)$`)

// userDatabases returns a digest for each database in the directory of a server that is not the server's own. The files of MongoDB
// do not show its databases.
func userDatabases(root *os.Root, dir string) (all []string) {
	isOfUser := func(name string) bool { return !mysqlOwnDirectory.MatchString(name) }
	if _, err := root.Lstat(dir + "/ibdata1"); err != nil {
		dir = filepath.Join(dir, "base")
		isOfUser = func(name string) bool {
			oid, _ := strconv.ParseUint(name, 10, 32)
			return oid >= firstUserOID
		}
	}
	entries, _ := readDir(filepath.Join(root.Name(), dir), maxSearched) // the backup reports unreadable directories
	for _, e := range entries {
		if e.IsDir() && isOfUser(e.Name()) {
			all = append(all, digest(e.Name()))
		}
	}
	return all
}

// serverCandidates sorts the subdirectories, so that the search ends at the same place in a copy. dir and the result are
// relative to the mount.
func serverCandidates(mount, dir string, except []string) (names []string) {
	limit := maxServerDirs
	if dir == "." {
		limit = maxSearched
	}
	entries, _ := readDir(filepath.Join(mount, dir), limit) // the backup reports unreadable directories
	if dir != "." && len(entries) > maxServerSiblings {
		return nil
	}
	for _, e := range entries {
		if name := filepath.Join(dir, e.Name()); e.IsDir() && !slices.Contains(except, filepath.Join(mount, name)) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

var mysqlUUID = regexp.MustCompile(`(?m)^server-uuid=([0-9a-f-]{36})`)

// serverIdentity looks up files by name, because a server's directory may have too many entries to list.
func serverIdentity(root *os.Root, dir string) (id string, isServer bool) {
	has := func(name string) bool {
		info, err := root.Lstat(filepath.Join(dir, name))
		return err == nil && info.Mode().IsRegular()
	}
	switch {
	case has("PG_VERSION"):
		// The system identifier is the first field of the control file.
		if control := readFileStart(root, dir+"/global/pg_control"); len(control) >= 8 {
			id = fmt.Sprintf("PostgreSQL %d", binary.LittleEndian.Uint64(control))
		}
	case has("ibdata1"):
		// MariaDB has no server UUID, but keeps the auto.cnf of a MySQL that it has replaced. The control file of its
		// storage engine Aria begins with a magic number, a version and a UUID.
		if match := mysqlUUID.FindSubmatch(readFileStart(root, dir+"/auto.cnf")); match != nil {
			id = "MySQL " + string(match[1])
		} else if control := readFileStart(root, dir+"/aria_log_control"); len(control) >= 20 && bytes.HasPrefix(control, []byte{0xfe, 0xfe, 0x0c}) {
			id = fmt.Sprintf("MariaDB %x", control[4:20])
		}
	case has("WiredTiger"):
		// MongoDB has UUIDs only inside its tables. It never recreates this file, which has only a version.
		if created := birthTime(filepath.Join(root.Name(), dir, "WiredTiger")); created.Unix() > 0 {
			id = "created " + created.Format(time.RFC3339Nano) + " MongoDB"
		}
	default:
		return "", false
	}
	return id, true
}

// readFileStart returns the first bytes of a file, or none if it is unreadable.
func readFileStart(root *os.Root, name string) []byte {
	f, err := root.OpenFile(name, safeReadFlags, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	start := make([]byte, 512)
	n, _ := f.ReadAt(start, 0) // unlike Read, it never waits for a FIFO
	return start[:n]
}
