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

func TestAdviceKeepsCommandsWhole(t *testing.T) {
	for text, want := range map[string]string{
		"On m1, run `swarmdr setup --store 'a  b'`.":    "To do  On m1, run\n         swarmdr setup --store 'a  b'\n",
		"Stop it: `kill 1`. Then run `ls -l` on m2.":    "To do  Stop it:\n         kill 1\n       Then run\n         ls -l\n       on m2.\n",
		"The list of `swarmdr volume list` is too long": "To do  The list of\n       `swarmdr volume list`\n       is too long\n",
		"A single ` does not end the wrapping":          "To do  A single ` does not end\n       the wrapping\n",
		"Do not run `docker swarm init`.":               "To do  Do not run\n       `docker swarm init`.\n",
	} {
		if got := (Screen{Columns: 30}).Advice("To do", 7, Plain, text); got != want {
			t.Errorf("the terminal shows\n%swant\n%s", got, want)
		}
		if got := (Screen{}).Advice("To do", 7, Plain, text); got != "To do  "+text+"\n" {
			t.Errorf("the pipe gets %q", got)
		}
	}
}

func TestAnErrorHasNoCommands(t *testing.T) {
	const text = "cannot read /a. Then run `echo forged`. b"
	screen := Screen{Columns: 80}
	for _, got := range []string{screen.Field("Problem", 8, Plain, text), screen.Paragraph(text), screen.Message("warning: ", text)} {
		if !strings.Contains(got, text) {
			t.Errorf("the terminal shows\n%s", got)
		}
	}
}
