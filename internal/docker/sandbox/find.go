package sandbox

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// ErrNoEngine means that there is no dockerd, or no containerd for it.
var ErrNoEngine = errors.New("dockerd not found")

// SystemPath is a PATH that does not depend on the environment.
const SystemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// Find returns the absolute path of a dockerd: the given path, or if it is
// empty, dockerd on PATH or Debian's. Its error is ErrNoEngine.
func Find(path string) (string, error) {
	if path != "" {
		return Executable(path)
	}
	if found, err := exec.LookPath("dockerd"); err == nil {
		return filepath.Abs(found)
	}
	return Executable("/usr/sbin/dockerd")
}

// Executable returns the absolute path of an existing program, or ErrNoEngine.
func Executable(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	info, err := os.Stat(path)
	if err != nil || info.IsDir() || info.Mode()&0o111 == 0 {
		return "", fmt.Errorf("%w: %s", ErrNoEngine, path)
	}
	return path, nil
}

// Path returns the PATH for a dockerd. The directories of its own tree come first, so that an unpacked
// dockerd finds its own containerd, shim and proxy. Missing programs such as runc come from the
// system.
func Path(dockerd string) string {
	dir := filepath.Dir(dockerd)
	tree := filepath.Dir(dir)
	dirs := []string{dir, filepath.Join(tree, "sbin"), filepath.Join(tree, "bin")}
	return strings.Join(slices.Compact(dirs), ":") + ":" + SystemPath
}

// Containerd returns the containerd that belongs to a dockerd, or ErrNoEngine.
func Containerd(dockerd string) (string, error) {
	path, err := LookPath(Path(dockerd), "containerd")
	if err != nil {
		return "", fmt.Errorf("%w: containerd of %s", ErrNoEngine, dockerd)
	}
	return path, nil
}

// LookPath searches for a program in the given PATH instead of this process's
// own. Its error is an exec.ErrNotFound.
func LookPath(path, name string) (string, error) {
	if strings.Contains(name, "/") {
		return name, nil
	}
	for _, dir := range filepath.SplitList(path) {
		file := filepath.Join(dir, name)
		if info, err := os.Stat(file); err == nil && !info.IsDir() && info.Mode()&0o111 != 0 {
			return file, nil
		}
	}
	return "", &exec.Error{Name: name, Err: exec.ErrNotFound}
}

// panicLines is more than a panic prints, which is the stack of one goroutine
// (Go runtime, GOTRACEBACK=single).
const panicLines = 200

// LogTail returns the last line of a process's log. If the process panicked, it returns the line with
// the panic's message, because only a stack follows it.
func LogTail(log string) string {
	data, err := os.ReadFile(log)
	if err != nil {
		return "it logged nothing"
	}
	lines := strings.Split(strings.TrimSpace(string(data)), "\n")
	for _, line := range slices.Backward(lines[max(0, len(lines)-panicLines):]) {
		if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") {
			return line
		}
	}
	return lines[len(lines)-1]
}

// Version returns the version that dockerd reports, such as "20.10.24+dfsg1".
func Version(ctx context.Context, dockerd string) (string, error) {
	out, err := exec.CommandContext(ctx, dockerd, "--version").Output()
	if err != nil {
		return "", fmt.Errorf("run %s --version: %w", dockerd, err)
	}
	return parseVersion(string(out))
}

func parseVersion(line string) (string, error) {
	fields := strings.Fields(line)
	if len(fields) < 3 || fields[0] != "Docker" || fields[1] != "version" || major(fields[2]) == 0 {
		return "", fmt.Errorf("parse Docker Engine version %q", strings.TrimSpace(line))
	}
	return strings.TrimSuffix(fields[2], ","), nil
}

// major returns the first number of a version, 0 if there is none.
func major(version string) int {
	digits, _, _ := strings.Cut(version, ".")
	n, err := strconv.Atoi(digits)
	if err != nil {
		return 0
	}
	return n
}
