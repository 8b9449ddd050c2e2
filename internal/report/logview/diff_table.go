package logview

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

func formatOp(op raftlog.Op) string {
	switch op {
	case raftlog.Create:
		return "added"
	case raftlog.Remove:
		return "removed"
	}
	return "changed"
}

// diffTable writes a row for each field, and no table if nothing changed.
type diffTable struct {
	out  io.Writer
	d    *Diff
	t    terminal.Table
	rows int
}

func newDiffTable(out io.Writer, d *Diff) *diffTable {
	return &diffTable{out: out, d: d, t: terminal.NewTable(out, "CHANGE", "KIND", "NAME", "WHAT")}
}

func (p *diffTable) change(c raftlog.Change, fields []raftlog.FieldChange) error {
	p.rows++
	o := c.Object()
	name := cmp.Or(o.Name, o.ID)
	if len(fields) == 0 {
		p.t.Row(formatOp(c.Op), o.Kind, name, o.ID)
	}
	for _, f := range fields {
		p.t.Row(formatOp(c.Op), o.Kind, name, fieldText(f))
	}
	return nil
}

func (p *diffTable) tasks(t taskChange) error {
	p.rows++
	p.t.Row("changed", raftlog.KindService, t.Service, fmt.Sprintf("running tasks: %d -> %d", t.Before, t.After))
	return nil
}

func (p *diffTable) end(counts map[raftlog.Op]int) error {
	if p.rows > 0 {
		if err := p.t.Flush(); err != nil {
			return err
		}
		fmt.Fprintln(p.out)
	}
	_, err := fmt.Fprintf(p.out, "%s to %s: %d added, %d removed, %d changed\n",
		p.d.Before, p.d.After, counts[raftlog.Create], counts[raftlog.Remove], counts[raftlog.Update])
	return err
}

func (s Side) String() string { return fmt.Sprintf("index %d of %s", s.state.Index, s.node) }

// valueRunes is the longest value that a row shows.
const valueRunes = 80

func fieldText(f raftlog.FieldChange) string {
	path := strings.Join(f.Path, ".")
	before := valueText(f, f.Before, f.After)
	after := valueText(f, f.After, f.Before)
	if before == after {
		return path + ": changed"
	}
	return fmt.Sprintf("%s: %s -> %s", path, before, after)
}

// valueText shortens a value, and removes the quotes of a single word.
func valueText(f raftlog.FieldChange, value, other string) string {
	if value == "" {
		return zero(f, other)
	}
	var text string
	if json.Unmarshal([]byte(value), &text) == nil && text != "" && !strings.ContainsAny(text, " \t\n\"") {
		value = text
	}
	if image, digest, ok := strings.Cut(value, "@sha256:"); ok && len(digest) > digestDigits {
		value = image + "@sha256:" + digest[:digestDigits]
	}
	if utf8.RuneCountInString(value) > valueRunes {
		value = string([]rune(value)[:valueRunes]) + "..."
	}
	return value
}

// digestDigits is how many digits of a digest Docker shows.
const digestDigits = 12

// zero returns the text for a value that is missing or zero: protobuf does not distinguish them.
func zero(f raftlog.FieldChange, other string) string {
	switch f.Path[len(f.Path)-1] {
	case "replicas", "maxConcurrent", "totalCompletions":
		return "0"
	case "availability":
		return "ACTIVE"
	case "desiredRole", "role":
		return "WORKER"
	}
	switch {
	case other == "true":
		return "false"
	case strings.TrimLeft(other, "-0123456789.") == "":
		return "0"
	}
	return "(none)"
}
