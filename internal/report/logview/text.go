package logview

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// marked returns the index, followed by * if the entry is in the tail.
func marked(e *entry) string {
	index := strconv.FormatUint(e.Index, 10)
	if !e.Committed {
		index += "*"
	}
	return index
}

// localTime formats a time as --since takes it.
func localTime(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return units.ZonedTime(t.Local())
}

// effect appends the reason why an entry had no effect.
func effect(what, refused string) string {
	if refused != "" {
		what += " (had no effect: " + refused + ")"
	}
	return what
}

// textPrinter writes a block for each entry, with every field that changed.
type textPrinter struct {
	out      io.Writer
	reveal   bool
	timeline string
	begun    bool
}

func (p *textPrinter) header() error { return nil }

func (p *textPrinter) prepare(*entry) error { return nil }

func (p *textPrinter) describe(e *entry, r *replay) error {
	var text []byte
	for n, i := range e.passed {
		a := e.Actions[i]
		text = fmt.Appendf(text, "  %s\n    %s %s %s\n", e.what[n], a.Op, a.Object.Kind, a.Object.ID)
		lines, err := fieldLines(r.previous(&e.Entry, i), a, p.reveal)
		if err != nil {
			return fmt.Errorf("entry %d: %w", e.Index, err)
		}
		for _, line := range lines {
			text = fmt.Appendf(text, "    %s\n", strings.Map(graphic, line))
		}
	}
	if len(e.passed) == 0 {
		text = fmt.Appendf(text, "  %s\n", e.what[0])
	}
	e.text = &text
	return nil
}

func (p *textPrinter) print(e *entry) error {
	if e.refused != "" {
		*e.text = fmt.Appendf(*e.text, "  %s\n", effect("all of it", e.refused))
	}
	if p.begun {
		fmt.Fprintln(p.out)
	}
	p.begun = true
	index := marked(e)
	if p.timeline != "" {
		index += " of timeline " + p.timeline
	}
	_, err := fmt.Fprintf(p.out, "entry %s, term %d, %s\n%s", index, e.Term, e.when(), *e.text)
	return err
}

func (e *entry) when() string {
	switch {
	case !e.undated || e.after.IsZero():
		return localTime(e.time)
	case e.before.IsZero():
		return "after " + localTime(e.after)
	}
	return "between " + localTime(e.after) + " and " + localTime(e.before.Add(time.Second-1))
}

// graphic replaces characters that would move the cursor of a terminal.
func graphic(r rune) rune {
	if unicode.IsControl(r) {
		return unicode.ReplacementChar
	}
	return r
}

// fieldLines returns the fields that an update changed, or all fields of a new, removed
// or previously unknown object.
func fieldLines(before raftlog.Object, a raftlog.Action, reveal bool) ([]string, error) {
	if before.Raw() == nil {
		tree, err := a.Object.AppendJSON(nil, reveal)
		if err != nil {
			return nil, err
		}
		return leafLines(nil, "", tree), nil
	}
	fields, err := raftlog.Change{Op: raftlog.Update, Before: before, After: a.Object}.Fields(reveal)
	var lines []string
	for _, f := range fields {
		lines = append(lines, changeLines(f)...)
	}
	return lines, err
}

func changeLines(f raftlog.FieldChange) []string {
	path := strings.Join(f.Path, ".")
	switch {
	case f.Before == "" && f.After == "":
		return []string{path + ": changed"}
	case f.Before == "":
		return leafLines(nil, path, []byte(f.After))
	case f.After == "":
		return removedLines(path, f.Before)
	case f.Before == f.After:
		return []string{path + ": " + f.Before + " -> " + f.After + ", another"}
	}
	return []string{path + ": " + f.Before + " -> " + f.After}
}

func removedLines(path, value string) []string {
	lines := leafLines(nil, path, []byte(value))
	for i := range lines {
		lines[i] += " -> (none)"
	}
	return lines
}

// leafLines appends one line for each value in a tree of JSON.
func leafLines(lines []string, path string, tree json.RawMessage) []string {
	var object map[string]json.RawMessage
	var list []json.RawMessage
	switch {
	case len(tree) > 2 && tree[0] == '{' && json.Unmarshal(tree, &object) == nil:
		for _, name := range slices.Sorted(maps.Keys(object)) {
			lines = leafLines(lines, strings.TrimPrefix(path+"."+name, "."), object[name])
		}
		return lines
	case len(tree) > 2 && tree[0] == '[' && json.Unmarshal(tree, &list) == nil:
		for i, element := range list {
			lines = leafLines(lines, path+"."+strconv.Itoa(i), element)
		}
		return lines
	}
	return append(lines, path+": "+string(tree))
}
