package terminal

import (
	"fmt"
	"strings"
)

// Count returns a number with its noun: "1 entry", "2 entries".
func Count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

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
