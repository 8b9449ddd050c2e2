package terminal

import (
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// transferProgress matches the text that has announced a transfer, followed by an amount. Progress is plain text
// because the agents of all versions send it in this form.
var transferProgress = regexp.MustCompile(`^(.+)(: [\d.]+ [kMGT]?B(?: of [\d.]+ [kMGT]?B)?)$`)

// maxTransferRows keeps the transfers on the screen, because the cursor cannot move above it.
const maxTransferRows = 10

// console shows one row for each running transfer below all other output. Any other output erases these rows, and
// those transfers that still run return with their next report.
type console struct {
	mutex sync.Mutex
	// to is the terminal itself, which accepts control sequences.
	to        io.Writer
	columns   int
	announced map[string]bool
	amounts   map[string]string
	rows      int
}

func newConsole(to io.Writer, columns int) *console {
	return &console{to: to, columns: columns, announced: map[string]bool{}, amounts: map[string]string{}}
}

// showTransfer reports whether text was the progress of a transfer. If not, the caller must print it.
func (c *console) showTransfer(text string) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	match := transferProgress.FindStringSubmatch(text)
	if match == nil || !c.announced[match[1]] {
		c.announced[text] = true
		return false
	}
	c.amounts[match[1]] = match[2]
	if f := File(c.to); f != nil { // the window may have been resized
		c.columns = screenOf(f).Columns
	}
	var rows []string
	for _, name := range slices.Sorted(maps.Keys(c.amounts)) {
		amount := c.amounts[name]
		rows = append(rows, truncate("  "+sanitize.Text(name), c.columns-len(amount)-1)+amount+"\n")
	}
	if more := len(rows) - maxTransferRows; more > 0 {
		rows = append(rows[:maxTransferRows], fmt.Sprintf("  and %d more\n", more))
	}
	c.replaceRows(rows)
	return true
}

func (c *console) replaceRows(rows []string) {
	text := strings.Join(rows, "")
	if c.rows > 0 {
		text = fmt.Sprintf(rowsUp, c.rows) + restOfScreen + text
	}
	fmt.Fprint(c.to, text)
	c.rows = len(rows)
}

func truncate(text string, width int) string {
	if runes := []rune(text); len(runes) > width {
		return string(runes[:max(width-1, 0)]) + "…"
	}
	return text
}

// consoleWriter erases the rows of the transfers before it writes.
type consoleWriter struct {
	console *console
	to      io.Writer
}

func (w consoleWriter) Unwrap() io.Writer { return w.to }

func (w consoleWriter) Write(p []byte) (int, error) {
	c := w.console
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.rows > 0 {
		clear(c.amounts)
		c.replaceRows(nil)
	}
	return w.to.Write(p)
}
