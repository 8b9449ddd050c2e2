package terminal

import (
	"fmt"
	"regexp"
	"slices"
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

// LabelWidth is the column at which the text of a field begins on the main screens.
const LabelWidth = 11

// Field returns a label and a text that begins at column indent. A label that is too long gets a line of its own.
// Control characters are escaped. On a terminal the text is wrapped, and in a pipe it stays one line.
//
// On a terminal, each of the commands gets an unbroken line, so that it can be copied, if it stands in backquotes after "run",
// "and then" or a colon. Nothing else does, so a name or an error in the text cannot become a command.
func (c Screen) Field(label string, indent int, style Style, text string, commands ...string) string {
	return c.field(label, indent, style, text, func(command string) bool { return slices.Contains(commands, command) })
}

// Advice is Field for sentences that say what to do, and quote no error. All that stands in backquotes there is a command.
func (c Screen) Advice(label string, indent int, style Style, text string) string {
	return c.field(label, indent, style, text, isAnyCommand)
}

func isAnyCommand(string) bool { return true }

func isNoCommand(string) bool { return false }

func (c Screen) field(label string, indent int, style Style, text string, isCommand func(string) bool) string {
	var b strings.Builder
	label, lines := sanitize.Text(label), []string{sanitize.Text(text)}
	if label != "" && utf8.RuneCountInString(label) >= indent {
		b.WriteString(label + "\n")
		label = ""
	}
	if c.Columns > 0 {
		lines = wrapAroundCommands(lines[0], c.Columns-indent, isCommand)
	}
	for _, line := range lines {
		fmt.Fprintf(&b, "%-*s%s\n", indent, label, c.Paint(style, line))
		label = ""
	}
	return b.String()
}

// Paragraph is a Field without a label.
func (c Screen) Paragraph(text string) string { return c.Field("", 0, Plain, text) }

// Command returns a command on an unbroken line, also in a pipe. It belongs below a Field with the same indent.
func Command(indent int, command string) string {
	return Screen{}.Field("", indent, Plain, commandIndent+command)
}

const commandIndent = "  "

var (
	// commandToRun matches what introduces a command, the command, and the punctuation after it.
	commandToRun = regexp.MustCompile("(\\b[Rr]un|and then|:) `([^`]+ [^`]+)`[.,;]?")
	// unbreakable matches a word. Spaces between backquotes do not end it.
	unbreakable = regexp.MustCompile("(?:`[^`]*`|\\S)+")
)

func wrapAroundCommands(text string, width int, isCommand func(string) bool) (lines []string) {
	done := 0
	for _, at := range commandToRun.FindAllStringSubmatchIndex(text, -1) {
		before, command := text[done:at[3]], text[at[4]:at[5]]
		if !isCommand(command) || strings.HasSuffix(before, "not run") { // a warning must not look like a step
			continue
		}
		lines = append(lines, wrapWords(before, width)...)
		lines = append(lines, commandIndent+command)
		done = at[1]
	}
	if done > 0 && done == len(text) {
		return lines
	}
	return append(lines, wrapWords(text[done:], width)...)
}

// wrapWords never breaks a word, so that paths and keys can be copied.
func wrapWords(text string, width int) (lines []string) {
	line := ""
	for _, word := range unbreakable.FindAllString(text, -1) {
		if line != "" && utf8.RuneCountInString(line+word) >= width {
			lines = append(lines, line)
			line = ""
		}
		line = strings.TrimPrefix(line+" "+word, " ")
	}
	return append(lines, line)
}
