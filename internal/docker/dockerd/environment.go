package dockerd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// maxEnvironmentBytes is more than execve accepts.
const maxEnvironmentBytes = 4 << 20

// ExportEnvironment returns an in-memory file with the variables of this process, separated by zero
// bytes. They may contain bucket credentials and a proxy password, which any user could read in the
// environment of a unit.
func ExportEnvironment(overrides ...string) (*os.File, error) {
	fd, err := unix.MemfdCreate("environment", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("pass the environment: %w", err)
	}
	f := os.NewFile(uintptr(fd), "environment")
	_, err = f.WriteString(strings.Join(append(os.Environ(), overrides...), "\x00"))
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("pass the environment: %w", err), f.Close())
	}
	return f, nil
}

// ImportEnvironment sets the variables that ExportEnvironment wrote.
func ImportEnvironment(in io.Reader) error {
	text, err := io.ReadAll(io.LimitReader(in, maxEnvironmentBytes))
	if err != nil {
		return fmt.Errorf("receive the environment: %w", err)
	}
	for entry := range strings.SplitSeq(string(text), "\x00") {
		name, value, ok := strings.Cut(entry, "=")
		if !ok || name == "" {
			continue
		}
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("receive the environment: %w", err)
		}
	}
	return nil
}
