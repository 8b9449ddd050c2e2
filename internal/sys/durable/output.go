package durable

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// CreateSecret creates a file that only its owner can read. It never overwrites an existing file.
func CreateSecret(path string, data []byte) error {
	return ExplainExists(path, CreateFile(path, 0o600, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}))
}

// ExplainExists replaces fs.ErrExist with a message for the operator who named the path.
func ExplainExists(path string, err error) error {
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists and is not overwritten", path)
	}
	return err
}

// OutputPath returns path or, if that is a directory, the file called name in it.
func OutputPath(path, name string) string {
	if st, err := os.Stat(path); err == nil && st.IsDir() {
		return filepath.Join(path, name)
	}
	return path
}
