package terminal

import (
	"os"
	"strings"

	"golang.org/x/term"
)

// Screen describes the terminal that shows the output. The zero value is a pipe or a file: its text is
// neither wrapped nor coloured.
type Screen struct {
	Columns int
	Colour  bool
}

// screenOf follows https://no-color.org.
func screenOf(out *os.File) Screen {
	columns, _, err := term.GetSize(int(out.Fd()))
	if err != nil || columns <= 0 {
		return Screen{}
	}
	kind := os.Getenv("TERM")
	return Screen{Columns: columns, Colour: os.Getenv("NO_COLOR") == "" && kind != "" && kind != "dumb"}
}

// Style is a parameter of the control sequence that sets it (ECMA-48, SGR).
type Style string

// The output styles. Colour only emphasizes the text, and never adds information.
const (
	Plain   Style = ""
	Bad     Style = "31" // red
	Good    Style = "32" // green
	Warning Style = "33" // yellow
	Faint   Style = "2"
)

func (s Style) sequence() string { return "\x1b[" + string(s) + "m" }

// sequences returns all control sequences that Paint writes.
func sequences() []string {
	var all []string
	for _, s := range []Style{Plain, Bad, Good, Warning, Faint} {
		all = append(all, s.sequence())
	}
	return all
}

// Paint sets text in a style, if the screen has colours.
func (c Screen) Paint(s Style, text string) string {
	if !c.Colour || s == Plain || text == "" {
		return text
	}
	return s.sequence() + text + Plain.sequence()
}

// Fit wraps the lines of a verdict between words and highlights problems.
func (c Screen) Fit(text string) string {
	if c.Columns == 0 {
		return text
	}
	var b strings.Builder
	for line := range strings.Lines(text) {
		for _, part := range c.FitLine(strings.TrimSuffix(line, "\n")) {
			b.WriteString(part + "\n")
		}
	}
	return b.String()
}

// FitLine returns the lines that one line of a verdict takes on the screen.
func (c Screen) FitLine(line string) []string {
	parts := Wrap(line, c.Columns)
	s := styleOf(line)
	for i, part := range parts {
		parts[i] = c.Paint(s, part)
	}
	return parts
}

// styleOf depends on the line prefixes of quorum.Verdict.Describe. The line of a manager has three or
// four fields.
func styleOf(line string) Style {
	for _, begin := range []struct {
		with string
		is   Style
	}{
		{"ok: ", Good}, {"warning: ", Warning}, {"critical: ", Bad}, {"unknown: ", Warning},
		{"  !! ", Bad}, {"  ! ", Warning}, {"  - ", Faint}, {"this manager cannot ", Warning},
	} {
		if strings.HasPrefix(line, begin.with) {
			return begin.is
		}
	}
	fields := strings.Fields(line)
	if len(fields) == 3 || len(fields) == 4 {
		switch fields[2] {
		case "unreachable":
			return Bad
		case "unknown":
			return Warning
		}
	}
	return Plain
}
