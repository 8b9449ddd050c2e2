package monitoring_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestScreen runs quorum and log show on a terminal of 80 columns. No line may be longer, and the
// output has colours unless they are disabled.
func TestScreen(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1})
	f.Populate("m1")
	for _, c := range []struct {
		name string
		env  []string
		want bool
	}{
		{"colours", []string{"TERM=xterm", "NO_COLOR="}, true},
		{"NO_COLOR", []string{"TERM=xterm", "NO_COLOR=1"}, false},
		{"dumb", []string{"TERM=dumb", "NO_COLOR="}, false},
	} {
		for _, args := range [][]string{{"quorum"}, {"log", "show"}} {
			wantOnScreen(f.With(t), c.name, c.env, c.want, args...)
		}
	}
	if out := f.On("m1", "log", "show"); strings.Contains(out, "\x1b") {
		t.Errorf("colours in a pipe: %q", out)
	}
}

func wantOnScreen(f *e2e.Fixture, name string, env []string, colours bool, args ...string) {
	f.Helper()
	t := e2e.OpenTerminal(f.T)
	cmd := f.Command("m1", args...)
	cmd.Env = append(cmd.Env, env...)
	cmd.Stdout = t.Tty
	_ = cmd.Run() // a single manager causes a warning
	const end = "END"
	_, err := t.Tty.WriteString(end)
	f.Check(err)
	f.WaitFor("all of it is read", func() bool { return strings.HasSuffix(t.Written(), end) })
	text := strings.TrimSuffix(t.Written(), end)
	if !strings.HasSuffix(text, "\n") || strings.Contains(text, "\x1b[3") != colours {
		f.Errorf("%s: %v: %q", name, args, text)
	}
	shown := strings.NewReplacer("\x1b[31m", "", "\x1b[32m", "", "\x1b[33m", "", "\x1b[2m", "", "\x1b[m", "").Replace(text)
	for line := range strings.Lines(shown) {
		if n := len([]rune(strings.TrimRight(line, "\r\n"))); n > e2e.Columns || strings.Contains(line, "\x1b") {
			f.Errorf("%s: %v: %d columns: %q", name, args, n, line)
		}
	}
	f.Logf("%v\n%s", args, shown)
}

func press(t *e2e.Terminal, key byte) error {
	_, err := t.Master.Write([]byte{key})
	return err
}

func text(t *e2e.Terminal) string {
	t.Mu.Lock()
	defer t.Mu.Unlock()
	return t.Screen.String()
}
