package engine

import (
	"bufio"
	"io"
	"net"
	"os/exec"
	"strings"
)

// A login shell may print anything before it runs a command. So each command first prints outputMarker on both outputs.
const (
	outputMarker = "--swarmdr-output--"
	markOutput   = "echo " + outputMarker + "; echo " + outputMarker + " >&2; "
)

// afterMarker returns all of the output if the command has not started.
func afterMarker(output []byte) string {
	if _, own, found := strings.Cut(string(output), outputMarker+"\n"); found {
		return own
	}
	return string(output)
}

// SkipLoginOutput reads the output of a command from RunSwarmdr up to where swarmdr's own begins, and returns the rest.
// It reads nothing for any other command.
func SkipLoginOutput(cmd *exec.Cmd, output io.Reader) io.Reader {
	r := bufio.NewReader(output)
	if strings.Contains(cmd.Args[len(cmd.Args)-1], outputMarker) && skipTo(r, outputMarker+"\n") == nil {
		_, _ = r.Discard(len(outputMarker) + 1) // it is in the buffer
	}
	return r
}

func skipTo(r *bufio.Reader, text string) error {
	for {
		next, err := r.Peek(len(text))
		if err != nil || string(next) == text {
			return err
		}
		_, _ = r.Discard(1) // it is in the buffer
	}
}

// dockerStream is a session with dockerd, which begins at the first HTTP response. It has no marker, because a key
// may be restricted to the command `docker system dial-stdio`.
type dockerStream struct {
	net.Conn
	output   *bufio.Reader
	hasBegun bool
	release  func()
}

func (s *dockerStream) Read(p []byte) (int, error) {
	if !s.hasBegun {
		if err := skipTo(s.output, "HTTP/1."); err != nil {
			return 0, err
		}
		s.hasBegun = true
	}
	return s.output.Read(p)
}

// CloseWrite ends the input of a command in a container.
func (s *dockerStream) CloseWrite() error {
	return s.Conn.(interface{ CloseWrite() error }).CloseWrite()
}

// Close does not wait, because a session on a shared connection lasts as long as dockerd hangs.
func (s *dockerStream) Close() error {
	go func() {
		_ = s.Conn.Close()
		s.release()
	}()
	return nil
}
