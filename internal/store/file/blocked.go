package file

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// The directory may be on a share that blocks. Each method therefore makes its system calls through package mounts, and
// returns mounts.ErrBlocked as a bucket returns a timeout. The caller's own code never runs in a call that may be abandoned.

// knownMount saves reading the mount table for each object.
type knownMount struct {
	mounts.Mount
	read time.Time
}

func (s *Store) mount() mounts.Mount {
	known := s.known.Load()
	if known == nil || time.Since(known.read) > time.Second {
		known = &knownMount{mounts.Read().Of(s.dir), time.Now()}
		s.known.Store(known)
	}
	return known.Mount
}

func (s *Store) do(ctx context.Context, work func() error) error {
	return s.mount().Do(ctx, mounts.Timeout, func(context.Context) error { return work() })
}

func ask[T any](ctx context.Context, s *Store, work func() (T, error)) (T, error) {
	return mounts.Call(ctx, s.mount(), mounts.Timeout, func(context.Context) (T, error) { return work() })
}

// create is durable.CreateAnyMode. If it is abandoned, the file appears later only if fill has succeeded, and replaces no other.
func (s *Store) create(ctx context.Context, path string, fill func(io.Writer) error) error {
	m := s.mount()
	if !m.MayBlock() {
		return durable.CreateAnyMode(path, fill)
	}
	if err := cmp.Or(mounts.Table{m}.Check(ctx, mounts.Timeout)...); err != nil { // the client's cache may have answered so far
		return err
	}
	from, to := io.Pipe()
	done := make(chan error, 1)
	go func() {
		err := m.Do(ctx, mounts.TransferTimeout, func(context.Context) error {
			return durable.CreateAnyMode(path, func(w io.Writer) error {
				_, err := io.Copy(w, from)
				return err
			})
		})
		from.CloseWithError(err)
		done <- err
	}()
	fillErr := fill(to)
	if fillErr != nil {
		fillErr = fmt.Errorf("%w", fillErr) // a bare io.EOF would complete the file
	}
	to.CloseWithError(fillErr)
	return cmp.Or(<-done, fillErr)
}

// guardedFile reads into a buffer of its own, which an abandoned read may still fill.
type guardedFile struct {
	ctx    context.Context
	mount  mounts.Mount
	file   *os.File
	buffer []byte
	err    error
}

func (g *guardedFile) Read(p []byte) (n int, _ error) {
	if g.err != nil {
		return 0, g.err
	}
	const maxRead = 1 << 20
	size := min(len(p), maxRead)
	g.buffer = slices.Grow(g.buffer[:0], size)[:size]
	n, g.err = mounts.Call(g.ctx, g.mount, mounts.TransferTimeout, func(context.Context) (int, error) { return g.file.Read(g.buffer) })
	return copy(p, g.buffer[:n]), g.err
}

// Close does not wait for a mount that blocks, but still closes the file when it returns.
func (g *guardedFile) Close() error {
	done := make(chan error, 1)
	go func() { done <- g.file.Close() }()
	return g.mount.Do(g.ctx, mounts.Timeout, func(context.Context) error { return <-done })
}
