package cli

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
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// watch redraws the screen, or prints each change if there is no terminal.
func (l *quorumChecker) watch(ctx context.Context, s *terminal.Streams) error {
	in, inOK := s.In.(*os.File)
	if s.Screen.Columns == 0 || !inOK || !term.IsTerminal(int(in.Fd())) {
		return l.watchLines(ctx, s.Out)
	}
	return l.watchScreen(ctx, in, os.Stdout, s.Screen.Colour) // it moves the cursor
}

// watchLines prints the state and then each change, until ctx ends.
func (l *quorumChecker) watchLines(ctx context.Context, out io.Writer) error {
	last := ""
	for ctx.Err() == nil {
		line := l.line(ctx)
		if ctx.Err() == nil && line != last {
			last = line
			if _, err := fmt.Fprintf(out, "%s %s\n", time.Now().UTC().Format(time.RFC3339), line); err != nil {
				return err
			}
		}
		_ = await.Sleep(ctx, l.o.every)
	}
	return nil
}

func (l *quorumChecker) line(ctx context.Context) string {
	seen, err := l.check(ctx)
	if err != nil {
		return "unknown: " + sanitize.Text(err.Error())
	}
	parts := append([]string{fmt.Sprintf("%s: %s", seen.Verdict.Status, seen.Verdict.Sentence())}, seen.Verdict.Warnings...)
	return strings.Join(parts, "; ")
}

// Control sequences of the VT100, and xterm's second screen, which other terminals ignore.
const (
	secondScreen = "\x1b[?1049h\x1b[?25l" // and no cursor
	firstScreen  = "\x1b[?25h\x1b[?1049l"
	topLeft      = "\x1b[H"
	restOfLine   = "\x1b[K"
	restOfScreen = "\x1b[J"
)

// watchScreen draws each frame over the last one, so that nothing flickers.
func (l *quorumChecker) watchScreen(ctx context.Context, in, out *os.File, colour bool) (err error) {
	before, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return fmt.Errorf("watch: %w", err)
	}
	defer func() { err = errors.Join(err, term.Restore(int(in.Fd()), before)) }()
	fmt.Fprint(out, secondScreen)
	defer fmt.Fprint(out, firstScreen)
	ctx, cancel := context.WithCancel(ctx)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer cancel()
	reading.Go(func() { readUntilQuit(ctx, in, cancel) })
	for ctx.Err() == nil {
		text := l.screen(ctx)
		if ctx.Err() == nil {
			if err := draw(out, text, colour); err != nil {
				return err
			}
		}
		_ = await.Sleep(ctx, l.o.every)
	}
	return nil
}

// Control-C and Control-D as a raw terminal gives them.
const (
	controlC = 3
	controlD = 4
)

// readPause is how long the reader takes to notice that the watch has ended.
const readPause = 100 * time.Millisecond

func readUntilQuit(ctx context.Context, in *os.File, quit func()) {
	keys := make([]byte, 16)
	for ctx.Err() == nil {
		if !readable(int(in.Fd()), readPause) {
			continue
		}
		n, err := in.Read(keys)
		if err != nil || bytes.ContainsAny(keys[:n], "qQ"+string([]byte{controlC, controlD})) {
			quit()
			return
		}
	}
}

func (l *quorumChecker) screen(ctx context.Context) string {
	seen, err := l.check(ctx)
	head := fmt.Sprintf("swarmdr quorum  %s  every %s, q ends\n\n", time.Now().Format("15:04:05"), l.o.every)
	if err != nil {
		text := "unknown: " + sanitize.Text(err.Error()) + "\n"
		if h := hint(err); h != "" {
			text += "hint: " + h + "\n"
		}
		return head + text
	}
	return head + quorumText(seen)
}

func draw(out *os.File, text string, colour bool) error {
	width, height, err := term.GetSize(int(out.Fd()))
	if err != nil || width <= 0 || height <= 0 {
		width, height = 80, 24
	}
	_, err = io.WriteString(out, frameOf(text, terminal.Screen{Columns: width, Colour: colour}, height))
	return err
}

// frameOf fits the text to the screen: it wraps long lines and counts those that do not fit.
func frameOf(text string, c terminal.Screen, height int) string {
	var lines []string
	for _, line := range strings.Split(strings.TrimRight(text, "\n"), "\n") {
		lines = append(lines, c.FitLine(line)...)
	}
	if more := len(lines) - height; more > 0 {
		lines = append(lines[:height-1], fmt.Sprintf("… %d more lines", more+1))
	}
	var b strings.Builder
	b.WriteString(topLeft)
	for i, line := range lines {
		if i > 0 {
			b.WriteString("\r\n")
		}
		// Erase first: after a full line, erasing would remove its last character.
		b.WriteString(restOfLine + line)
	}
	b.WriteString(restOfScreen)
	return b.String()
}

// readable waits until fd has input, for limit at most.
func readable(fd int, limit time.Duration) bool {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	n, err := unix.Poll(fds, int(limit/time.Millisecond))
	return n > 0 || err != nil && !errors.Is(err, unix.EINTR)
}
