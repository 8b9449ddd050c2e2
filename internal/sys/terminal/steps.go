package terminal

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"syscall"
)

// Steps reports progress to the log and, through a pipe, to the parent process: one JSON string per
// line. The zero value only logs.
type Steps struct{ pipe *os.File }

// OpenSteps takes over the inherited pipe fd. Children do not inherit it: a guard or a dockerd would
// hold it open after this process has exited.
func OpenSteps(fd int) (Steps, error) {
	var st syscall.Stat_t
	if fd <= syscall.Stderr || syscall.Fstat(fd, &st) != nil || st.Mode&syscall.S_IFMT != syscall.S_IFIFO {
		return Steps{}, fmt.Errorf("file descriptor %d is not a dedicated pipe", fd)
	}
	syscall.CloseOnExec(fd)
	return Steps{os.NewFile(uintptr(fd), "progress")}, nil
}

// Report reports a step. It ignores errors, because the work must continue if the parent has exited.
func (s Steps) Report(step string) {
	slog.Info(step)
	if s.pipe != nil {
		_ = json.NewEncoder(s.pipe).Encode(step)
	}
}

// ReadSteps calls onStep for each reported step, until r ends or contains invalid data.
func ReadSteps(r io.Reader, onStep func(string)) {
	var step string
	for d := json.NewDecoder(r); d.Decode(&step) == nil; {
		onStep(step)
	}
}
