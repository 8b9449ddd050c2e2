package terminal

import (
	"strings"
	"testing"
)

const drawn = "critical: the quorum is lost (3 managers, 1 reachable, 2 needed)\n" +
	"  m1  10.0.0.1:2377  reachable    leader\n" +
	"  m2  10.0.0.2:2377  unreachable\n" +
	"  ! a warning\n" +
	"  !! " + "a long one of which there are more words than columns on the screen that it is drawn on\n"

func TestScreenFit(t *testing.T) {
	if got := (Screen{}).Fit(drawn); got != drawn {
		t.Errorf("without a screen: %q", got)
	}
	got := Screen{Columns: 60, Colour: true}.Fit(drawn)
	for _, want := range []string{
		"\x1b[31mcritical: the quorum is lost (3 managers, 1 reachable, 2\x1b[m\n", "\x1b[31m    needed)\x1b[m\n",
		"\n  m1  10.0.0.1:2377  reachable    leader\n", "\x1b[31m  m2  10.0.0.2:2377  unreachable\x1b[m\n",
		"\x1b[33m  ! a warning\x1b[m\n", "\x1b[31m  !! a long one",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%q", want, got)
		}
	}
	if got := (Screen{Columns: 60}).Fit(drawn); strings.Contains(got, "\x1b") || strings.Join(strings.Fields(got), " ") != strings.Join(strings.Fields(drawn), " ") {
		t.Errorf("without colours: %q", got)
	}
}
