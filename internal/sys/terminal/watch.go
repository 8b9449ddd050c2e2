package terminal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// CanWatch reports whether both the input and the output are a terminal, as Watch needs.
func (s *Streams) CanWatch() bool {
	in, ok := s.In.(*os.File)
	return ok && s.Screen.Columns > 0 && term.IsTerminal(int(in.Fd()))
}

// Control sequences of the VT100, and xterm's alternate screen, which other terminals ignore.
const (
	alternateScreen = "\x1b[?1049h\x1b[?25l" // also hides the cursor
	normalScreen    = "\x1b[?25h\x1b[?1049l"
	topLeft         = "\x1b[H"
	rowsUp          = "\r\x1b[%dA"
	restOfLine      = "\x1b[K"
	restOfScreen    = "\x1b[J"
)

// Watch draws the text of render after each interval, until ctx is done or the user quits. Each frame
// overwrites the last one, so that nothing flickers. CanWatch must be true.
func (s *Streams) Watch(ctx context.Context, interval time.Duration, render func(context.Context) string) (err error) {
	in, out := s.In.(*os.File), File(s.Out) // s.Out would escape the control sequences
	before, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return fmt.Errorf("watch: %w", err)
	}
	defer func() { err = errors.Join(err, term.Restore(int(in.Fd()), before)) }()
	fmt.Fprint(out, alternateScreen)
	defer fmt.Fprint(out, normalScreen)
	ctx, cancel := context.WithCancel(ctx)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer cancel()
	reading.Go(func() { readUntilQuit(ctx, in, cancel) })
	for ctx.Err() == nil {
		text := render(ctx)
		if ctx.Err() == nil {
			if err := draw(out, text, s.Screen.Colour); err != nil {
				return err
			}
		}
		_ = await.Sleep(ctx, interval)
	}
	return nil
}

// Control-C and Control-D as read in raw mode.
const (
	controlC = 3
	controlD = 4
)

// quitPollInterval is how long the reader takes to notice that the watch has ended.
const quitPollInterval = 100 * time.Millisecond

func readUntilQuit(ctx context.Context, in *os.File, quit func()) {
	keys := make([]byte, 16)
	for ctx.Err() == nil {
		if !readable(int(in.Fd()), quitPollInterval) {
			continue
		}
		n, err := in.Read(keys)
		if err != nil || bytes.ContainsAny(keys[:n], "qQ"+string([]byte{controlC, controlD})) {
			quit()
			return
		}
	}
}

func draw(out *os.File, text string, colour bool) error {
	width, height, err := term.GetSize(int(out.Fd()))
	if err != nil || width <= 0 || height <= 0 {
		width = 80
		height = 24
	}
	_, err = io.WriteString(out, frameOf(text, Screen{Columns: width, Colour: colour}, height))
	return err
}

// frameOf fits the text to the screen: it wraps long lines and counts those that do not fit.
func frameOf(text string, c Screen, height int) string {
	var lines []string
	for _, line := range strings.Split(strings.TrimRight(text, "\n"), "\n") {
		lines = append(lines, c.FitLine(line)...)
	}
	if more := len(lines) - height; more > 0 {
		lines = append(lines[:height-1], fmt.Sprintf("… %d more lines", more+1))
	}
	// Erase each line first: after a full line, erasing would remove its last character.
	return topLeft + restOfLine + strings.Join(lines, "\r\n"+restOfLine) + restOfScreen
}

// readable waits until fd has input or the timeout has passed.
func readable(fd int, timeout time.Duration) bool {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	n, err := unix.Poll(fds, int(timeout/time.Millisecond))
	return n > 0 || (err != nil && !errors.Is(err, unix.EINTR))
}
