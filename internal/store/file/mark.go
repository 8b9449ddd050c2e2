package file

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// markerPrefix is the name prefix of the mount markers, the files by which hosts recognize the
// directory. They are not objects. Each host creates its own marker, so that stores can be copied into
// one another.
const markerPrefix = ".swarmdr-store-"

// ErrMissing is returned if the directory is not the one used before.
// Usually its disk is not mounted.
var ErrMissing = errors.New("a previously used store is missing")

// RememberIn makes the first Ready or Put create a mount marker in the store, and later calls check
// that it still exists. The marker's path is saved in the local directory stateDir.
func (s *Store) RememberIn(stateDir string) {
	digest := sha256.Sum256([]byte(s.dir))
	s.record = filepath.Join(stateDir, fmt.Sprintf("store-%x", digest[:8]))
}

// checkMounted returns ErrMissing if the mount marker is missing. It checks nothing if this user may
// not read the state directory, for example because another user makes the backups. It also returns
// any error from checkHostMount.
func (s *Store) checkMounted() error {
	if err := s.checkHostMount(); err != nil || s.record == "" {
		return err
	}
	mark, err := textfile.Read(s.record)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return s.createMarker()
	case errors.Is(err, fs.ErrPermission):
		return nil
	case err != nil:
		return fmt.Errorf("read the store's location: %w", err)
	}
	return s.checkMarker(string(mark))
}

// checkNotBare returns ErrMissing if a store that this host has used has none of its directories. It writes
// nothing. A copy of the store stays readable without its mount marker.
func (s *Store) checkNotBare() error {
	mark, err := textfile.Read(s.record)
	if err != nil {
		return nil //nolint:nilerr // nothing is known about the store
	}
	if err = s.checkMarker(string(mark)); !errors.Is(err, ErrMissing) {
		return nil
	}
	if entries, _ := os.ReadDir(s.dir); slices.ContainsFunc(entries, isStoreDir) {
		return nil
	}
	return err
}

func isStoreDir(e fs.DirEntry) bool { return e.IsDir() && !isForeign(e.Name()) }

func (s *Store) checkMarker(mark string) error {
	_, err := os.Lstat(mark)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s refers to %s, which does not exist. Its disk or share is probably not mounted", ErrMissing, s.record, mark)
	}
	return err
}

// createMarker creates the mount marker and then saves its path. A kill between the two steps leaves
// an unused marker.
func (s *Store) createMarker() error {
	stateDir := filepath.Dir(s.record)
	if durable.MkdirAll(stateDir) != nil || unix.Access(stateDir, unix.W_OK) != nil {
		return nil //nolint:nilerr // without permission to write nothing is recorded
	}
	if err := durable.MkdirAll(s.dir); err != nil {
		return fmt.Errorf("create store: %w", err)
	}
	mark := filepath.Join(s.dir, markerPrefix+rand.Text())
	if err := createSmall(mark, "swarmdr uses this file to check that the store is mounted.\n"); err != nil {
		return fmt.Errorf("write the store's mount marker: %w", err)
	}
	return durable.WriteFile(s.record, []byte(mark), 0o600)
}

// MountMarker returns the name of this host's mount marker, or "" if there is none yet.
func (s *Store) MountMarker() string {
	mark, err := textfile.Read(s.record)
	if err != nil {
		return ""
	}
	return filepath.Base(string(mark))
}

// HasMountMarker reports whether the host with that mount marker uses this directory too.
func (s *Store) HasMountMarker(mark string) bool {
	if !strings.HasPrefix(mark, markerPrefix) || mark != filepath.Base(mark) {
		return false
	}
	_, err := ask(context.Background(), s, func() (fs.FileInfo, error) { return os.Lstat(filepath.Join(s.dir, mark)) })
	return err == nil
}
