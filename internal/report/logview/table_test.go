package logview

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Wrapped text must stay in its column, however narrow the column is.
func TestTableOnAScreen(t *testing.T) {
	before := strings.Index(tableRow(t, terminal.Screen{}, "what"), "what")
	for _, what := range []string{"service web: env A added, replicas 3 -> 4, and more of that until it does not fit", strings.Repeat("x", 200)} {
		for columns := 1; columns < 120; columns++ {
			text := tableRow(t, terminal.Screen{Columns: columns}, what)
			lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
			if columns < before+minWhatWidth {
				if len(lines) != 1 {
					t.Errorf("%d columns: broken: %q", columns, text)
				}
				continue
			}
			words := ""
			for i, line := range lines {
				if len(line) > columns || i > 0 && strings.TrimSpace(line[:before]) != "" {
					t.Errorf("%d columns: %q", columns, line)
				}
				words += line[before:]
			}
			if strings.ReplaceAll(words, " ", "") != strings.ReplaceAll(what, " ", "") {
				t.Errorf("%d columns: %q", columns, words)
			}
		}
	}
	if text := tableRow(t, terminal.Screen{Columns: 200, Colour: true}, "task web.1: created"); !strings.HasSuffix(text, "  \x1b[32mtask web.1: created\x1b[m\n") {
		t.Errorf("coloured: %q", text)
	}
	if text := tableRow(t, terminal.Screen{}, strings.Repeat("x ", 100)); strings.Count(text, "\n") != 1 {
		t.Errorf("in a pipe: %q", text)
	}
}

func tableRow(t *testing.T, screen terminal.Screen, what string) string {
	t.Helper()
	var b strings.Builder
	p := &tablePrinter{out: &b, index: 7, term: 4, screen: screen}
	e := &entry{
		Entry:  raftlog.Entry{Index: 123456, Term: 2, Committed: true, Actions: []raftlog.Action{{Op: raftlog.Create}}},
		passed: []int{0}, what: []string{what}, time: time.Date(2026, 11, 22, 3, 8, 57, 0, time.UTC),
	}
	e.styles = []terminal.Style{e.style(0)}
	require.NoError(t, p.print(e))
	return b.String()
}
