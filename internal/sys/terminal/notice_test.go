package terminal

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestTransfersUpdateInPlace(t *testing.T) {
	steps := []string{"db", "the volume of web", "db: 1 B", "the volume of web: 2.0 MB of 3.0 GB", "db: 5.0 kB", "free: 7 B", "db: 6.0 kB"}
	const web = "  the volu…: 2.0 MB of 3.0 GB\n"
	plain := strings.Join(steps, "\n") + "\ndone\n"
	for _, c := range []struct {
		term    string
		columns int
		want    string
	}{
		{"xterm", 0, plain},
		{"dumb", 80, plain},
		{"xterm", 30, "db\nthe volume of web\n  db: 1 B\n" +
			"\r\x1b[1A\x1b[J  db: 1 B\n" + web +
			"\r\x1b[2A\x1b[J  db: 5.0 kB\n" + web +
			"\r\x1b[2A\x1b[Jfree: 7 B\n  db: 6.0 kB\n" +
			"\r\x1b[1A\x1b[Jdone\n"},
	} {
		t.Setenv("TERM", c.term)
		var b strings.Builder
		s := (&Streams{Out: &b, Err: &b, ErrScreen: Screen{Columns: c.columns}}).Safe()
		for _, step := range steps {
			s.Notice(step)
		}
		fmt.Fprintln(s.Out, "done")
		if b.String() != c.want {
			t.Errorf("%s with %d columns gets\n%q, want\n%q", c.term, c.columns, b.String(), c.want)
		}
	}
}

func TestManyTransfersStayOnTheScreen(t *testing.T) {
	var b strings.Builder
	c := newConsole(&b, 80)
	for i := range 30 {
		b.Reset()
		c.showTransfer(fmt.Sprint("\a", i))
		c.showTransfer(fmt.Sprint("\a", i, ": 1 B"))
	}
	if got := b.String(); strings.Count(got, "\n") != 11 || !strings.HasSuffix(got, "and 20 more\n") || strings.Contains(got, "\a") {
		t.Errorf("the last frame is %q", got)
	}
}

func TestMessage(t *testing.T) {
	for text, want := range map[string]string{
		"run `swarmdr setup --volumes all`":    "hint: run\n        swarmdr setup --volumes all\n",
		"the store does not answer":            "hint: the store does\n      not answer\n",
		"a  b\n\n  the store does not answer.": "hint: a  b\n\n  the store does not\n  answer.\n",
	} {
		if got := (Screen{Columns: 20}).Hint(text); got != want {
			t.Errorf("the terminal shows %q, want %q", got, want)
		}
		if got := (Screen{}).Hint(text); got != "hint: "+text+"\n" {
			t.Errorf("the pipe gets %q", got)
		}
	}
}

func TestLogger(t *testing.T) {
	logged := func(s Streams) string {
		var b strings.Builder
		s.Err = &b
		s.Logger().Info("writing")
		s.Logger().With("store", "s3://backups").Warn("cannot write", "err", errors.New("denied\nok"))
		return b.String()
	}
	if got := logged(Streams{Terminal: true}); got != "warning: cannot write (store s3://backups): denied\n  ok\n" {
		t.Errorf("a terminal gets %q", got)
	}
	if got := logged(Streams{Terminal: true, Verbose: true}); strings.Count(got, "level=") != 2 {
		t.Errorf("--verbose gets %q", got)
	}
	if got := logged(Streams{}); strings.Count(got, "level=") != 1 {
		t.Errorf("a pipe gets %q", got)
	}
}
