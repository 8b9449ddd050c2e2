// Package swarmdir reads the swarm directory of a manager, by default
// /var/lib/docker/swarm: a running manager's, a copy, or the one in a
// snapshot. It never writes to it.
package swarmdir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Source is an open swarm directory and its unlock key, which may be zero.
type Source struct {
	fs.FS
	Key  unlock.Key
	Live bool // a dockerd may write to it
	// Extended is the log followed by the shipped entries, if those are used.
	Extended *raftlog.Log
}

// Open opens the directory of a manager that may be running.
func Open(dir string, key unlock.Key) (*Source, error) {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s does not exist: %w", dir, raftlog.ErrNotSwarmDir)
	} else if err != nil {
		return nil, fmt.Errorf("open swarm directory: %w", err)
	}
	return &Source{FS: os.DirFS(dir), Key: key, Live: true}, nil
}

// Close frees the files of a snapshot. A directory needs no Close.
func (s *Source) Close() error {
	if c, ok := s.FS.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

// Log opens the raft log with the keys of the node key file.
func (s *Source) Log() (log *raftlog.Log, err error) {
	err = s.retry(func() error {
		log, err = s.openLog()
		return err
	})
	return log, err
}

func (s *Source) openLog() (*raftlog.Log, error) {
	if s.Extended != nil {
		return s.Extended, nil
	}
	log, err := raftlog.Open(s, nil)
	if err != nil || log.Unencrypted() {
		return log, err
	}
	key, err := snapshot.OpenNodeKey(s, s.Key)
	if err != nil {
		return nil, err
	}
	return log.With(key.DEKs())
}

// readTries is the number of attempts to read a live log before an error is returned.
const readTries = 4

// retry repeats a read that may have failed because dockerd was writing.
func (s *Source) retry(read func() error) error {
	for try := 1; ; try++ {
		err := read()
		if !s.Live || !HalfWritten(err) || try == readTries {
			return err
		}
		time.Sleep(time.Duration(try) * 100 * time.Millisecond)
	}
}

// HalfWritten reports whether err may come from reading a log while its dockerd writes: a record is
// incomplete, a file was removed, or a key was replaced.
func HalfWritten(err error) bool {
	damage := (*raftlog.DamageError)(nil)
	format := (*unlock.FormatError)(nil)
	return errors.As(err, &damage) || errors.As(err, &format) ||
		errors.Is(err, fs.ErrNotExist) || errors.Is(err, unlock.ErrCannotDecrypt)
}

// ErrInside is returned by RefuseInside.
var ErrInside = errors.New("an unencrypted node key is not written into a swarm directory")

// RefuseInside returns ErrInside for a path in the directory that is read. A snapshot is not a
// directory, so every path passes.
func (s *Source) RefuseInside(path string) error {
	root, err := fs.Stat(s, ".")
	if err != nil {
		return fmt.Errorf("open swarm directory: %w", err)
	}
	abs, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	dir, err := filepath.EvalSymlinks(filepath.Dir(abs))
	if err != nil {
		return err
	}
	for ; dir != "/"; dir = filepath.Dir(dir) {
		if st, err := os.Stat(dir); err == nil && os.SameFile(st, root) {
			return fmt.Errorf("%s: %w", path, ErrInside)
		}
	}
	return nil
}

// Inspect is snapshot.Inspect. It reads a live directory again if something seems wrong: dockerd may
// be writing.
func (s *Source) Inspect(ctx context.Context, o snapshot.InspectOptions) (*snapshot.Inspection, error) {
	for try := 1; ; try++ {
		report, err := snapshot.Inspect(s, o)
		settled := err != nil || report.Verdict == snapshot.StatusOK || report.Verdict == snapshot.StatusLocked
		if settled || !s.Live || try == readTries {
			return report, err
		}
		if await.Sleep(ctx, time.Duration(try)*100*time.Millisecond) != nil {
			return nil, ctx.Err()
		}
	}
}
