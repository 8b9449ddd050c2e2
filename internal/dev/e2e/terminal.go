package e2e

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// Columns and rows are the size of a Terminal.
const Columns, rows = 80, 24

// Terminal is a screen of 80 by 24 that a command draws on.
type Terminal struct {
	Master, Tty *os.File
	done        chan struct{}

	Mu     sync.Mutex
	raw    strings.Builder
	Screen Screen
}

// OpenTerminal opens a pseudoterminal whose output is drawn on its Screen until the test ends.
func OpenTerminal(t *testing.T) *Terminal {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	fd := int(master.Fd())
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		err = unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Col: Columns, Row: rows})
	}
	if err != nil {
		t.Fatal(err)
	}
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	term := &Terminal{Master: master, Tty: tty, done: make(chan struct{})}
	go term.read()
	t.Cleanup(func() {
		_ = tty.Close()
		_ = master.Close()
		<-term.done
	})
	return term
}

func (t *Terminal) read() {
	defer close(t.done)
	buf := make([]byte, 4096)
	for {
		n, err := t.Master.Read(buf)
		if err != nil {
			return // the other end is closed
		}
		t.Mu.Lock()
		t.raw.Write(buf[:n])
		t.Screen.write(string(buf[:n]))
		t.Mu.Unlock()
	}
}

// Written returns all output so far, including escape sequences.
func (t *Terminal) Written() string {
	t.Mu.Lock()
	defer t.Mu.Unlock()
	return t.raw.String()
}

// Screen emulates the escape sequences that swarmdr sends. It records unknown sequences and output
// beyond its edges as mistakes.
type Screen struct {
	cells    [rows][Columns]rune
	row, col int
	pending  string // of an escape sequence or a character
	Mistakes []string
}

func (s *Screen) write(text string) {
	text = s.pending + text
	s.pending = ""
	for len(text) > 0 {
		if text[0] == '\x1b' {
			end := strings.IndexFunc(text[1:], func(r rune) bool { return r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z' })
			if end < 0 {
				s.pending = text
				return
			}
			s.control(text[1 : end+2])
			text = text[end+2:]
			continue
		}
		r := []rune(text[:min(len(text), 4)])[0]
		if r == '\uFFFD' && len(text) < 4 {
			s.pending = text
			return
		}
		s.put(r)
		text = text[len(string(r)):]
	}
}

func (s *Screen) control(sequence string) {
	switch sequence {
	case "[H":
		s.row, s.col = 0, 0
	case "[K":
		s.clear(s.row, s.col)
	case "[J":
		s.clear(s.row, s.col)
		for row := s.row + 1; row < rows; row++ {
			s.clear(row, 0)
		}
	case "[?1049h", "[?1049l", "[?25h", "[?25l":
	case "[31m", "[32m", "[33m", "[2m", "[m":
	default:
		s.Mistakes = append(s.Mistakes, fmt.Sprintf("sequence %q", sequence))
	}
}

func (s *Screen) clear(row, col int) {
	for ; col < Columns; col++ {
		s.cells[row][col] = 0
	}
}

func (s *Screen) put(r rune) {
	switch {
	case r == '\r':
		s.col = 0
	case r == '\n' && s.row == rows-1:
		s.Mistakes = append(s.Mistakes, "it scrolls")
	case r == '\n':
		s.row++
	case s.col == Columns:
		s.Mistakes = append(s.Mistakes, fmt.Sprintf("%q is beyond the edge", r))
	default:
		s.cells[s.row][s.col] = r
		s.col++
	}
}

func (s *Screen) String() string {
	var b strings.Builder
	for _, row := range s.cells {
		line := strings.ReplaceAll(string(row[:]), "\x00", " ")
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return strings.TrimRight(b.String(), "\n") + "\n"
}
