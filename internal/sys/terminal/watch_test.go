package terminal

import (
	"strings"
	"testing"
)

// The frame fits the screen, and omitted lines are reported.
func TestFrameFits(t *testing.T) {
	long := "  ! " + strings.Repeat("word ", 40)
	text := "head\n" + strings.Repeat(long+"\n", 30)
	for _, size := range [][2]int{{80, 24}, {40, 10}, {200, 50}, {20, 5}, {3, 2}} {
		frame := strings.TrimPrefix(frameOf(text, Screen{Columns: size[0]}, size[1]), topLeft)
		frame = strings.TrimSuffix(frame, restOfScreen)
		lines := strings.Split(frame, "\r\n")
		if len(lines) > size[1] {
			t.Errorf("%v: %d lines", size, len(lines))
		}
		for _, line := range lines {
			if n := len([]rune(strings.TrimPrefix(line, restOfLine))); n > max(size[0], 16) {
				t.Errorf("%v: %d columns: %q", size, n, line)
			}
		}
		if last := lines[len(lines)-1]; !strings.Contains(last, "more lines") {
			t.Errorf("%v ends in %q", size, last)
		}
	}
	if frame := frameOf("a\nb\n", Screen{Columns: 80}, 24); frame != "\x1b[H\x1b[Ka\r\n\x1b[Kb\x1b[J" {
		t.Errorf("%q", frame)
	}
}
