package terminal

import (
	"strings"
	"testing"
)

func TestWrap(t *testing.T) {
	for _, c := range []struct {
		line string
		want []string
	}{
		{"", []string{""}},
		{"exactly twenty runes", []string{"exactly twenty runes"}},
		{"a line of more than twenty runes", []string{"a line of more than", "    twenty runes"}},
		{"…unbreakable…unbreakable…", []string{"…unbreakable…unbreak", "    able…"}},
	} {
		if got := Wrap(c.line, 20); strings.Join(got, "\n") != strings.Join(c.want, "\n") {
			t.Errorf("%q: %q, want %q", c.line, got, c.want)
		}
	}
}
