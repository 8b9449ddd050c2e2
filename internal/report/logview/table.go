package logview

import (
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// tablePrinter writes a row for each action. Its columns have fixed widths, so that
// rows are printed at once.
type tablePrinter struct {
	out               io.Writer
	index, term, time int    // widths
	timeline          string // empty without that column
	screen            terminal.Screen
}

func newTablePrinter(out io.Writer, log *raftlog.Log, timeline string, screen terminal.Screen) *tablePrinter {
	return &tablePrinter{
		out: out, screen: screen, timeline: timeline,
		index: max(len("INDEX"), digits(log.LastIndex())+1),
		time:  len(localTime(time.Now())),
		term:  max(len("TERM"), digits(log.LastTerm())),
	}
}

func digits(n uint64) int { return len(strconv.FormatUint(n, 10)) }

func (p *tablePrinter) header() error {
	return p.row("INDEX", "TIMELINE", "TERM", "TIME", "WHAT", terminal.Plain)
}

func (p *tablePrinter) prepare(*entry) error { return nil }

func (p *tablePrinter) describe(*entry, *replay) error { return nil }

func (p *tablePrinter) print(e *entry) error {
	for i, what := range e.what {
		err := p.row(marked(e), p.timeline, strconv.FormatUint(e.Term, 10), localTime(e.time), effect(what, e.refused), e.styles[i])
		if err != nil {
			return err
		}
	}
	return nil
}

func (e *entry) style(i int) terminal.Style {
	switch {
	case e.refused != "":
		return terminal.Faint
	case i >= len(e.passed):
		return terminal.Warning // a new leader or another member
	}
	switch e.Actions[e.passed[i]].Op {
	case raftlog.Create:
		return terminal.Good
	case raftlog.Remove:
		return terminal.Bad
	}
	return terminal.Plain
}

func (p *tablePrinter) row(index, timeline, term, at, what string, s terminal.Style) error {
	if p.timeline != "" {
		index = fmt.Sprintf("%-*s  %-*s", p.index, index, len("TIMELINE"), timeline)
	}
	line := fmt.Sprintf("%-*s  %-*s  %-*s  %s", p.index, index, p.term, term, p.time, at, what)
	if p.screen.Columns == 0 {
		_, err := fmt.Fprintln(p.out, line)
		return err
	}
	return p.draw(line, len(line)-len(what), s)
}

// minWhatWidth is the minimum width of the WHAT column. On a narrower screen the terminal
// wraps the lines.
const minWhatWidth = 24

// draw wraps and colours the WHAT column. before is its byte offset in line.
func (p *tablePrinter) draw(line string, before int, s terminal.Style) error {
	parts := []string{line}
	if p.screen.Columns >= before+minWhatWidth {
		parts = terminal.WrapIndented(line, p.screen.Columns, before)
	}
	for _, part := range parts {
		if _, err := fmt.Fprintln(p.out, part[:before]+p.screen.Paint(s, part[before:])); err != nil {
			return err
		}
	}
	return nil
}
