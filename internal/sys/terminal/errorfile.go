package terminal

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/debug"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

// errorFileVariable names the ErrorFile of a child, as a path below /proc.
const errorFileVariable = "SWARMDR_ERROR_FILE"

const (
	ownDescriptors = "/proc/self/fd/"
	maxErrorBytes  = 64 << 10
)

// ErrorFile is a file in memory in which a child process reports its error. It holds one JSON
// object, or the runtime's report of a crash. Unlike a pipe, it never blocks either process.
type ErrorFile struct{ file *os.File }

type errorReport struct {
	Error string       `json:"error"`
	Kind  errkind.Kind `json:"kind,omitempty"`
}

// NewErrorFile passes a new ErrorFile to cmd, which has not started yet. Close it after cmd exits.
func NewErrorFile(cmd *exec.Cmd) (ErrorFile, error) {
	fd, err := unix.MemfdCreate("error", unix.MFD_CLOEXEC)
	if err != nil {
		return ErrorFile{}, fmt.Errorf("create error file: %w", err)
	}
	f := os.NewFile(uintptr(fd), "error")
	cmd.ExtraFiles = append(cmd.ExtraFiles, f)
	cmd.Env = append(cmd.Environ(), fmt.Sprintf("%s=%s%d", errorFileVariable, ownDescriptors, unix.Stderr+len(cmd.ExtraFiles)))
	return ErrorFile{f}, nil
}

// Message returns what the child reported, or "" if it reported nothing.
func (e ErrorFile) Message() (string, errkind.Kind) {
	data, _ := io.ReadAll(io.NewSectionReader(e.file, 0, maxErrorBytes))
	var report errorReport
	if len(data) > 0 && json.NewDecoder(bytes.NewReader(data)).Decode(&report) != nil {
		return "it crashed: " + string(bytes.TrimSpace(data)), ""
	}
	return report.Error, report.Kind
}

// Close frees the file.
func (e ErrorFile) Close() error { return e.file.Close() }

// OpenErrorFile takes over the ErrorFile that the environment names, if any, for ReportError
// and for crashes. Children inherit neither the variable nor the file.
func (s *Streams) OpenErrorFile() {
	path := os.Getenv(errorFileVariable)
	_ = os.Unsetenv(errorFileVariable)
	// A stray variable must not damage a file. An ErrorFile has no name.
	var st unix.Stat_t
	if unix.Stat(path, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFREG || st.Nlink != 0 {
		return
	}
	if fd, err := strconv.Atoi(strings.TrimPrefix(path, ownDescriptors)); err == nil {
		unix.CloseOnExec(fd)
		s.errorFile = os.NewFile(uintptr(fd), "error")
	} else if s.errorFile, err = os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0); err != nil {
		return
	}
	_ = debug.SetCrashOutput(s.errorFile, debug.CrashOptions{})
}

// ErrorFileEnv returns the environment with which another process, such as a systemd unit, reports its
// error in place of this one. That process must be privileged to open this process's descriptors.
func (s *Streams) ErrorFileEnv() []string {
	if s.errorFile == nil {
		return nil
	}
	return []string{fmt.Sprintf("%s=/proc/%d/fd/%d", errorFileVariable, os.Getpid(), s.errorFile.Fd())}
}

// ReportError writes err to the parent's ErrorFile, if there is one.
func (s *Streams) ReportError(err error) {
	if s.errorFile != nil {
		text := err.Error()
		_ = json.NewEncoder(s.errorFile).Encode(errorReport{text[:min(len(text), maxErrorBytes/8)], errkind.Of(err)}) // JSON escapes one byte to as many as 6
	}
}
