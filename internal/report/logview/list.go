package logview

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// writeList writes objects one after another: there may be a hundred thousand.
func writeList(w io.Writer, objects []raftlog.Object, form Form) error {
	out := bufio.NewWriterSize(w, outputBytes)
	l := &list{w: out, yaml: form.Format == "yaml"}
	var text []byte
	for _, object := range objects {
		var err error
		if text, err = appendObject(text[:0], object, form.Reveal); err != nil {
			return err
		}
		if err := l.add(text); err != nil {
			return err
		}
	}
	if err := l.end(); err != nil {
		return err
	}
	if !l.yaml || len(objects) == 0 {
		fmt.Fprintln(out)
	}
	return out.Flush()
}

// appendObject appends an object as JSON, after its kind, ID and name.
func appendObject(dst []byte, o raftlog.Object, reveal bool) ([]byte, error) {
	head, err := json.Marshal(struct {
		Kind raftlog.Kind `json:"kind"`
		ID   string       `json:"id"`
		Name string       `json:"name,omitempty"`
	}{o.Kind, o.ID, o.Name})
	if err != nil {
		return dst, err
	}
	dst = append(dst, head[:len(head)-1]...)
	dst = append(dst, `,"object":`...)
	if dst, err = o.AppendJSON(dst, reveal); err != nil {
		return dst, err
	}
	return append(dst, '}'), nil
}

// list writes an array element by element. The output matches terminal.WriteJSON
// or terminal.WriteYAML.
type list struct {
	w       *bufio.Writer
	outer   string // the indent of the line where the array begins
	yaml    bool
	begun   bool
	scratch bytes.Buffer
}

// add writes one element, given as JSON.
func (l *list) add(element []byte) error {
	l.scratch.Reset()
	if err := l.render(element); err != nil {
		return err
	}
	l.begun = true
	_, err := l.w.Write(l.scratch.Bytes())
	return err
}

func (l *list) render(element []byte) error {
	if l.yaml {
		return terminal.JSONToYAML(&l.scratch, append(append([]byte{'['}, element...), ']'))
	}
	separator := ",\n"
	if !l.begun {
		separator = "[\n"
	}
	inner := l.outer + "  "
	l.scratch.WriteString(separator + inner)
	return json.Indent(&l.scratch, element, inner, "  ")
}

// end closes the array. JSON gets no newline after it.
func (l *list) end() error {
	last := "[]"
	switch {
	case l.begun && l.yaml:
		last = ""
	case l.begun:
		last = "\n" + l.outer + "]"
	}
	_, err := l.w.WriteString(last)
	return err
}
