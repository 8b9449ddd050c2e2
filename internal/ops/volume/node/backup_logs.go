package node

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

var (
	isLogName        = regexp.MustCompile(`\.log([.-][\w.-]*)?$|(^|/)logs?(/|$)`).MatchString
	isCompressedName = regexp.MustCompile(`\.(gz|bz2|xz|zst|zip)$`).MatchString
)

// isLog reports whether a file only describes what a program has done. The name is not enough, because Kafka and
// other programs keep their data in binary files with such names.
func (s source) isLog(path string) bool {
	if !strings.Contains(path, "log") { // the pattern is slow
		return false
	}
	if !isLogName(filepath.Join(filepath.Base(s.path), path[len(s.path):])) || s.isInDatabase(path) {
		return false
	}
	return isCompressedName(path) || !isBinary(path)
}

// isTransient reports whether a file may vanish in normal operation.
func (s source) isTransient(path string) bool {
	return s.isLog(path) || (workload.IsTransientFile(path[len(s.path):]) && !s.isInDatabase(path))
}

// isBinary looks for a zero byte at the beginning of a regular file, as git and grep do.
func isBinary(path string) bool {
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := os.OpenFile(path, safeReadFlags, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	const examinedBytes = 8000
	beginning, _ := io.ReadAll(io.LimitReader(f, examinedBytes)) // what was read decides
	return bytes.IndexByte(beginning, 0) >= 0
}
