package terminal

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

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
			lines, line = append(lines, line), ""
		}
		line = strings.TrimPrefix(line+" "+word, " ")
	}
	return append(lines, line)
}
