package durable

import (
	"io"
	"io/fs"
	"os"
)

// Unlinked is Scratch on a file system without O_TMPFILE.
var Unlinked = unlinked

// CreateNamed is CreateFile on a file system without O_TMPFILE.
func CreateNamed(path string, perm fs.FileMode, fill func(io.Writer) error) error {
	return createNamed(path, func(f *os.File) error { return f.Chmod(perm) }, fill)
}
