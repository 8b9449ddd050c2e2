package terminal

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// Wrap breaks a line between words, at 16 columns or more. It indents the lines
// after the first by four.
func Wrap(line string, width int) []string { return WrapIndented(line, max(width, 16), 4) }

// WrapIndented breaks a line between words, and indents the lines after the first.
// The indent must be less than the width.
func WrapIndented(line string, width, indent int) []string {
	var lines []string
	for runes := []rune(line); ; {
		if len(runes) <= width {
			return append(lines, string(runes))
		}
		at := width
		for i := width; i > max(width/2, indent); i-- {
			if runes[i] == ' ' {
				at = i
				break
			}
		}
		lines = append(lines, strings.TrimRight(string(runes[:at]), " "))
		runes = []rune(strings.Repeat(" ", indent) + strings.TrimLeft(string(runes[at:]), " "))
	}
}

// Field returns a label and a text that begins at column indent and is wrapped there. A
// label that is too long gets a line of its own. Control characters are escaped.
func (c Screen) Field(label string, indent int, style Style, text string) string {
	var b strings.Builder
	label, lines := sanitize.Text(label), []string{sanitize.Text(text)}
	if label != "" && utf8.RuneCountInString(label) >= indent {
		b.WriteString(label + "\n")
		label = ""
	}
	if c.Columns > 0 {
		lines = wrapWords(lines[0], c.Columns-indent)
	}
	for _, line := range lines {
		fmt.Fprintf(&b, "%-*s%s\n", indent, label, c.Paint(style, line))
		label = ""
	}
	return b.String()
}

// wrapWords never breaks a word, so that paths and keys can be copied.
func wrapWords(text string, width int) (lines []string) {
	line := ""
	for word := range strings.FieldsSeq(text) {
		if line != "" && utf8.RuneCountInString(line+word) >= width {
			lines = append(lines, line)
			line = ""
		}
		line = strings.TrimPrefix(line+" "+word, " ")
	}
	return append(lines, line)
}
