package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// postgresServer is a running server, as its data directory describes it.
type postgresServer struct {
	// dir is the data directory on the host, in the mount root. inner is its path in the container.
	dir, inner string
	root       source
	version    int
	// socket is a directory, and address is the first that the server listens on. One of them may be empty.
	socket, address, port string
}

const (
	pidFile     = "postmaster.pid"
	controlFile = "global/pg_control"
	labelFile   = "backup_label"
	mapFile     = "tablespace_map"
)

var errStarting = errors.New("the server is starting, and accepts no connections yet")

// awaitPostgres is findPostgres for a server that may be replaying its WAL, as after a restore.
func (b *backup) awaitPostgres(ctx context.Context, roots []source) (*postgresServer, error) {
	const timeout = 2 * time.Minute
	report := sync.OnceFunc(func() { b.step("waiting for PostgreSQL to start") })
	for begin := time.Now(); ; {
		server, err := findPostgres(roots)
		if !errors.Is(err, errStarting) || time.Since(begin) > timeout {
			return server, err
		}
		report()
		if err := await.Sleep(ctx, time.Second); err != nil {
			return nil, err
		}
	}
}

// findPostgres returns the only running server in the roots. It ignores the directories of stopped servers, which
// an upgrade leaves behind.
func findPostgres(roots []source) (*postgresServer, error) {
	var running []*postgresServer
	for _, root := range roots {
		for dir := range root.databases {
			if isDir(dir) && pathExists(filepath.Join(dir, pidFile)) {
				running = append(running, &postgresServer{dir: dir, root: root})
			}
		}
	}
	if len(running) != 1 {
		return nil, fmt.Errorf("the mounts must have exactly one running server, but %d directories have a %s", len(running), pidFile)
	}
	return running[0], running[0].readAddress()
}

func (s *postgresServer) readAddress() error {
	version, err := s.read("PG_VERSION")
	if err != nil {
		return err
	}
	const oldest = 13
	if s.version, _ = strconv.Atoi(string(bytes.TrimSpace(version))); s.version < oldest {
		return fmt.Errorf("the server is older than version %d", oldest)
	}
	text, err := s.read(pidFile)
	if err != nil {
		return err
	}
	const dirLine, portLine, socketLine, addressLine, statusLine = 1, 3, 4, 5, 7 // PostgreSQL's pidfile.h
	lines := strings.Split(string(text), "\n")
	if len(lines) <= addressLine || lines[socketLine]+lines[addressLine] == "" {
		return errStarting
	}
	if len(lines) > statusLine && strings.TrimSpace(lines[statusLine]) == "starting" {
		return errStarting
	}
	s.inner = lines[dirLine]
	s.port = lines[portLine]
	s.socket = lines[socketLine]
	if s.socket != "" && !filepath.IsAbs(s.socket) && !strings.HasPrefix(s.socket, "@") {
		s.socket = filepath.Join(s.inner, s.socket)
	}
	switch s.address = lines[addressLine]; s.address {
	case "*", "0.0.0.0":
		s.address = "127.0.0.1"
	case "::":
		s.address = "::1"
	}
	return nil
}

// read returns a small file of the data directory. No link leads it out of the mount.
func (s *postgresServer) read(name string) ([]byte, error) {
	const maxBytes = 64 << 10
	root, err := os.OpenRoot(s.root.path)
	if err != nil {
		return nil, err
	}
	defer root.Close() //nolint:errcheck // it is only read
	f, err := root.OpenFile(filepath.Join(".", s.dir[len(s.root.path):], name), os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, errors.Join(err, fmt.Errorf("%s is not a regular file", name))
	}
	return io.ReadAll(io.LimitReader(f, maxBytes))
}

// readControl repeats the read until it has the same result twice, because it is not atomic with the server's write.
func (s *postgresServer) readControl() ([]byte, error) {
	const attempts = 100
	var last []byte
	for range attempts {
		now, err := s.read(controlFile)
		if err != nil || (last != nil && bytes.Equal(now, last)) {
			return now, err
		}
		last = now
	}
	return nil, errors.New(controlFile + " keeps changing")
}

// postgresLayout maps the directories of a server, relative to its data directory, to their paths on the host.
type postgresLayout map[string]string

func (l postgresLayout) wal() string { return l["pg_wal"] }

func (l postgresLayout) hasSameTablespaces(other postgresLayout) bool {
	tablespaces := func(all postgresLayout) postgresLayout {
		all = maps.Clone(all)
		maps.DeleteFunc(all, func(name, _ string) bool { return filepath.Dir(name) != "pg_tblspc" })
		return all
	}
	return maps.Equal(tablespaces(l), tablespaces(other))
}

// neededDirs are the directories without which a server loses data. Each may be a link or a mount in the container.
// The value is the number of levels below it to which that applies too.
var neededDirs = map[string]int{
	"base": 1, "global": 0, "pg_commit_ts": 0, "pg_logical": 0, "pg_multixact": 1, "pg_tblspc": 2, "pg_twophase": 0, "pg_wal": 0, "pg_xact": 0,
}

// layoutSearch finds on the host what a container has.
type layoutSearch struct {
	server *postgresServer
	// containerRoot is the container's root directory as this process sees it, or empty if it is not visible.
	containerRoot string
	listed        map[fileID][]string
	found         postgresLayout
}

// locate fails unless the roots have all data of the server. They must have been listed.
func (s *postgresServer) locate(task engine.Container, containerRoot string, roots []*liveCopy) (postgresLayout, error) {
	hasInnerMount := slices.ContainsFunc(task.Mounts, func(m engine.ContainerMount) bool {
		return m.Target != s.inner && volumes.IsWithin(m.Target, s.inner)
	})
	if containerRoot == "" && hasInnerMount {
		return nil, errors.New("the data directory contains a mount, and swarmdr cannot see the processes of the container to follow it")
	}
	search := layoutSearch{s, containerRoot, map[fileID][]string{}, postgresLayout{}}
	for _, c := range roots {
		for path, e := range c.before.entries {
			if e.isDir() {
				search.listed[e.id] = append(search.listed[e.id], path)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(neededDirs)) {
		if err := search.add(name, neededDirs[name]); err != nil {
			return nil, err
		}
	}
	for name, path := range search.found {
		if name != "pg_wal" && volumes.IsWithin(path, search.found.wal()) {
			return nil, fmt.Errorf("%s is inside the directory of the WAL", name)
		}
	}
	return search.found, nil
}

func (l *layoutSearch) add(name string, levels int) error {
	path := filepath.Join(l.server.dir, name)
	if l.containerRoot != "" {
		resolved, _ := followLinks(l.containerRoot, filepath.Join(l.server.inner, name))
		path = filepath.Join(l.containerRoot, resolved)
	}
	info, err := os.Lstat(path)
	if _, isNeeded := neededDirs[name]; !isNeeded && (errors.Is(err, fs.ErrNotExist) || (err == nil && info.Mode().IsRegular())) {
		return nil // a database may have been dropped
	}
	if err != nil {
		return err
	}
	st := info.Sys().(*syscall.Stat_t)
	unlisted := filepath.Join(l.found[filepath.Dir(name)], filepath.Base(name)) // it may be newer than the listing
	candidates := slices.Concat(l.listed[fileID{st.Dev, st.Ino}], []string{unlisted})
	i := slices.IndexFunc(candidates, func(onHost string) bool {
		return filepath.IsAbs(onHost) && isDir(onHost) && isSameFile(onHost, func() os.FileInfo { return statOrNil(path) })
	})
	if i < 0 || !info.IsDir() {
		return fmt.Errorf("%s leads to a directory outside of the mounts that are backed up. Keep it in a volume that is backed up", filepath.Join(l.server.inner, name))
	}
	l.found[name] = candidates[i]
	if levels == 0 {
		return nil
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		// A tablespace may share its directory with other files.
		isForeign := filepath.Dir(name) == "pg_tblspc" && !strings.HasPrefix(e.Name(), "PG_")
		if isForeign || e.Name() == "pgsql_tmp" {
			continue
		}
		if err := l.add(filepath.Join(name, e.Name()), levels-1); err != nil {
			return err
		}
	}
	return nil
}
