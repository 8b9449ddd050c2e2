// Package terminal writes the output of commands as text fitted to the screen,
// tables, JSON or YAML.
//
// A command gets its Streams from main, writes its result to Out and everything
// else to Err:
//
//	t := terminal.NewTable(s.Out, "KIND", "OBJECTS")
//	t.Row("service", 2)
//	err := t.Flush()
package terminal

import (
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/term"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Streams are the three streams of a run. The result goes to Out, everything else to Err. Terminal is
// true if Err is a terminal; Screen describes the terminal behind Out.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
	Terminal bool
	Screen   Screen
	Steps    Steps
	// ErrScreen describes the terminal behind Err. It has no colours.
	ErrScreen Screen
	// Verbose is set by --verbose.
	Verbose bool

	errorFile *os.File // see OpenErrorFile
	console   *console // nil unless the cursor of Err can be moved
}

// Standard returns the streams of this process.
func Standard() *Streams {
	return &Streams{
		In:        os.Stdin,
		Out:       os.Stdout,
		Err:       os.Stderr,
		Terminal:  term.IsTerminal(int(os.Stderr.Fd())),
		Screen:    screenOf(os.Stdout),
		ErrScreen: Screen{Columns: screenOf(os.Stderr).Columns},
	}
}

// Safe returns streams that escape control characters, since names and errors may be untrusted. A pipe
// or a file gets the output unchanged: it may be binary.
func (s *Streams) Safe() *Streams {
	safe := *s
	safe.Err = sanitize.NewWriter(s.Err)
	if s.Screen.Columns > 0 {
		safe.Out = sanitize.NewWriter(s.Out, sequences()...)
	}
	if kind := os.Getenv("TERM"); s.ErrScreen.Columns > 0 && kind != "" && kind != "dumb" {
		safe.console = newConsole(s.Err, s.ErrScreen.Columns)
		safe.Out = consoleWriter{safe.console, safe.Out}
		safe.Err = consoleWriter{safe.console, safe.Err}
	}
	return &safe
}

// Quiet returns streams that drop results and progress, and keep warnings and errors.
func (s *Streams) Quiet() *Streams {
	return &Streams{In: s.In, Out: io.Discard, Err: s.Err, ErrScreen: s.ErrScreen}
}

// Progress returns a function that prints a step with the elapsed time on a terminal, and reports it
// to s.Steps otherwise.
func (s *Streams) Progress() func(step string) {
	if !s.Terminal {
		return s.Steps.Report
	}
	begin := time.Now()
	return func(step string) {
		s.notice(fmt.Sprintf("%8s  ", units.Seconds(time.Since(begin))), step)
	}
}

// IsInteractive reports whether the user can be prompted.
func (s *Streams) IsInteractive() bool {
	in, ok := s.In.(*os.File)
	return ok && s.Terminal && term.IsTerminal(int(in.Fd()))
}

// OutIsTerminal reports whether Out is a terminal.
func (s *Streams) OutIsTerminal() bool {
	f := File(s.Out)
	return f != nil && term.IsTerminal(int(f.Fd()))
}

// File returns the file behind a stream, nil if there is none.
func File(w io.Writer) *os.File {
	if wrapper, ok := w.(interface{ Unwrap() io.Writer }); ok {
		return File(wrapper.Unwrap())
	}
	f, _ := w.(*os.File)
	return f
}

// AskSecret reads a line without echoing it. Call it only if IsInteractive.
func (s *Streams) AskSecret(prompt string) ([]byte, error) {
	fmt.Fprintf(s.Err, "%s: ", prompt)
	defer fmt.Fprintln(s.Err)
	return term.ReadPassword(int(s.In.(*os.File).Fd()))
}
