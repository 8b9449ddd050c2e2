// Package file keeps snapshots in a local directory, mode 0700.
package file

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Store implements snapshot.Store in a directory. The first Put creates it.
type Store struct {
	dir    string
	record string // file with the path of the mount marker, or empty; see RememberIn
	known  atomic.Pointer[knownMount]
}

var _ snapshot.Store = (*Store)(nil)

// New returns a store in dir. It changes nothing on disk.
func New(dir string) *Store { return &Store{dir: dir} }

// URL implements snapshot.Store.
func (s *Store) URL() string { return "file://" + s.dir }

// Ready implements snapshot.Store: it creates the directory, writes a small
// object like Put, and removes it.
func (s *Store) Ready(ctx context.Context) error { return classify(s.do(ctx, s.tryWrite)) }

// classify is for the errors of writes to the store.
func classify(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return errkind.StoreFull.Wrap(err)
	}
	return err
}

func (s *Store) tryWrite() error {
	if err := s.checkMounted(); err != nil {
		return err
	}
	if err := durable.MkdirAll(s.dir); err != nil {
		return fmt.Errorf("create store: %w", err)
	}
	path := filepath.Join(s.dir, durable.Partial+"ready-"+rand.Text())
	if err := createSmall(path, "\x00"); err != nil {
		return err
	}
	return durable.RemoveFile(path)
}

func createSmall(path, content string) error {
	return durable.CreateAnyMode(path, func(w io.Writer) error {
		_, err := io.WriteString(w, content)
		return err
	})
}

// Free returns the free space of the store in bytes. Call Ready first, which
// creates the directory.
func (s *Store) Free() (uint64, error) {
	return ask(context.Background(), s, func() (uint64, error) { return durable.Free(s.dir) })
}

// Put implements snapshot.Store.
func (s *Store) Put(ctx context.Context, name string, fill func(io.Writer) error) error {
	path, err := s.path(name)
	if err != nil {
		return err
	}
	if err := s.do(ctx, s.checkMounted); err != nil {
		return fmt.Errorf("put %s: %w", name, err)
	}
	if err := s.do(ctx, func() error { return durable.MkdirAll(filepath.Dir(path)) }); err != nil {
		return fmt.Errorf("put %s: %w", name, classify(err))
	}
	err = s.create(ctx, path, func(w io.Writer) error {
		return fill(contextWriter{ctx, w})
	})
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("put %s: %w", name, snapshot.ErrExist)
	}
	return classify(err)
}

// Get implements snapshot.Store.
func (s *Store) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	path, err := s.path(name)
	if err != nil {
		return nil, err
	}
	f, err := ask(ctx, s, func() (*os.File, error) { return s.open(name, path) })
	if err != nil {
		return nil, err
	}
	if m := s.mount(); m.MayBlock() {
		return &guardedFile{ctx: ctx, mount: m, file: f}, nil
	}
	return f, nil
}

func (s *Store) open(name, path string) (*os.File, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, cmp.Or(s.checkNotBare(), notExist(name))
	}
	if err != nil {
		return nil, fmt.Errorf("get %s: %w", name, err)
	}
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, errors.Join(err, notExist(name), f.Close())
	}
	return f, nil
}

func notExist(name string) error { return fmt.Errorf("get %s: %w", name, snapshot.ErrNotExist) }

// Delete implements snapshot.Store.
func (s *Store) Delete(ctx context.Context, name string) error {
	path, err := s.path(name)
	if err != nil {
		return err
	}
	return s.mount().Do(ctx, mounts.Timeout, func(ctx context.Context) error {
		if err := cmp.Or(s.checkHostMount(), s.checkNotBare()); err != nil {
			return fmt.Errorf("delete %s: %w", name, err)
		}
		if info, err := os.Lstat(path); err == nil && info.IsDir() {
			return nil
		}
		if mounts.IsAbandoned(ctx) { // the reason for the removal may be hours old
			return nil
		}
		return durable.RemoveFile(path)
	})
}

// isOurs reports whether a file is internal to the store rather than an object.
func isOurs(base string) bool {
	return strings.HasPrefix(base, durable.Partial) || strings.HasPrefix(base, markerPrefix)
}

// isForeign reports whether a name is at or below a directory that the file server or the file system keeps for itself.
func isForeign(name string) bool {
	top, _, _ := strings.Cut(name, "/")
	return mounts.IsNASDirectory(top) || top == "lost+found"
}

// path refuses names outside the directory, names that a listing skips, and
// different names for the same file.
func (s *Store) path(name string) (string, error) {
	if !fs.ValidPath(name) || name == "." || isOurs(path.Base(name)) || isForeign(name) {
		return "", fmt.Errorf("malformed object name %q", name)
	}
	return filepath.Join(s.dir, name), nil
}

type contextWriter struct {
	ctx context.Context
	w   io.Writer
}

func (c contextWriter) Write(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.w.Write(p)
}
