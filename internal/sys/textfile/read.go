package textfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// MaxSize is the maximum file size, in bytes.
const MaxSize = 1 << 20

// ErrTooLarge is in the tree of the error for a file above its limit.
var ErrTooLarge = errors.New("too large")

// Read is os.ReadFile up to MaxSize.
func Read(path string) ([]byte, error) { return ReadUpTo(path, MaxSize) }

// ReadUpTo is os.ReadFile up to limit bytes.
func ReadUpTo(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > limit {
		return nil, tooLarge(path, limit)
	}
	return ReadAllUpTo(f, path, limit)
}

// ReadFS is fs.ReadFile up to MaxSize.
func ReadFS(fsys fs.FS, name string) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadAll(f, name)
}

// ReadAll is io.ReadAll up to MaxSize. The name is for the error.
func ReadAll(r io.Reader, name string) ([]byte, error) { return ReadAllUpTo(r, name, MaxSize) }

// ReadAllUpTo is io.ReadAll up to limit bytes. The name is for the error.
func ReadAllUpTo(r io.Reader, name string, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, tooLarge(name, limit)
	}
	return data, nil
}

func tooLarge(name string, limit int64) error {
	return fmt.Errorf("%s: %w: it has more than %d bytes", name, ErrTooLarge, limit)
}

// CheckSize returns ErrTooLarge for files that a library is about to read whole. It leaves
// other errors to that library, and skips pipes, which can be read only once.
func CheckSize(paths ...string) error {
	for _, path := range paths {
		if info, err := os.Stat(path); err != nil || info.Mode()&fs.ModeNamedPipe != 0 {
			continue
		}
		if _, err := Read(path); errors.Is(err, ErrTooLarge) {
			return err
		}
	}
	return nil
}

// IsRegular reports whether path is a regular file, which can be read twice.
func IsRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
