package terminal

import (
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

// SurviveHangup lets this process go on when its terminal or the reader of its output is gone. The output is then
// dropped. Later children ignore SIGHUP too, but one that installs a handler anyway needs a session of its own.
func (s *Streams) SurviveHangup() {
	signal.Ignore(syscall.SIGHUP)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // not ignored, because the pipelines of children need it
	s.Out = lossyWriter{s.Out}
	s.Err = lossyWriter{s.Err}
}

// HasHungUp reports whether the terminal or the pipe behind Err is known to be closed.
func (s *Streams) HasHungUp() bool {
	files := []unix.PollFd{{Fd: int32(File(s.Err).Fd())}} // poll skips the -1 of a nil file
	n, err := unix.Poll(files, 0)
	return err == nil && n > 0
}

// lossyWriter drops the output for a closed terminal or pipe.
type lossyWriter struct{ to io.Writer }

func (w lossyWriter) Unwrap() io.Writer { return w.to }

func (w lossyWriter) Write(p []byte) (int, error) {
	n, err := w.to.Write(p)
	if errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EPIPE) {
		return len(p), nil
	}
	return n, err
}
