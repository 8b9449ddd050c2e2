package terminal

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// minWrappedColumn is the narrowest column in which wrapped text is still readable.
const minWrappedColumn = 16

// Table aligns rows of equal length, of which the first is the header. On a terminal it wraps the last column.
func (c Screen) Table(rows [][]string) string {
	last := len(rows[0]) - 1
	labels := make([]string, len(rows))
	indent := 0
	for column := range last {
		begin := indent
		for i, row := range rows {
			labels[i] = fmt.Sprintf("%-*s%s", begin, labels[i], sanitize.Text(row[column]))
			indent = max(indent, utf8.RuneCountInString(labels[i])+2)
		}
	}
	if c.Columns-indent < minWrappedColumn {
		c.Columns = 0
	}
	var b strings.Builder
	for i, row := range rows {
		b.WriteString(c.Field(labels[i], indent, Plain, row[last]))
	}
	return b.String()
}
