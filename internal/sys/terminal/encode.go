package terminal

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// WriteJSON prints v indented, with a newline at its end.
func WriteJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

// WriteYAML prints as YAML what WriteJSON prints as JSON.
func WriteYAML(w io.Writer, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return JSONToYAML(w, text)
}

// JSONToYAML converts one value and keeps the order of its fields.
func JSONToYAML(w io.Writer, text []byte) error {
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.UseNumber()
	node, err := yamlNode(dec)
	if err != nil {
		return fmt.Errorf("convert JSON to YAML: %v", err)
	}
	enc := yaml.NewEncoder(w)
	enc.SetIndent(2)
	if err := enc.Encode(node); err != nil {
		return err
	}
	return enc.Close()
}

func yamlNode(dec *json.Decoder) (*yaml.Node, error) {
	token, err := dec.Token()
	if err != nil {
		return nil, err
	}
	switch token := token.(type) {
	case json.Delim:
		return yamlBranch(dec, token)
	case string:
		return yamlScalar("!!str", token), nil
	case json.Number:
		return yamlScalar(numberTag(token), token.String()), nil
	case bool:
		return yamlScalar("!!bool", fmt.Sprint(token)), nil
	}
	return yamlScalar("!!null", "null"), nil
}

// yamlBranch reads the names and values behind { or the values behind [.
func yamlBranch(dec *json.Decoder, open json.Delim) (*yaml.Node, error) {
	branch := &yaml.Node{Kind: yaml.MappingNode}
	if open == '[' {
		branch.Kind = yaml.SequenceNode
	}
	for dec.More() {
		child, err := yamlNode(dec)
		if err != nil {
			return nil, err
		}
		branch.Content = append(branch.Content, child)
	}
	if len(branch.Content) == 0 {
		branch.Style = yaml.FlowStyle
	}
	_, err := dec.Token() // the end
	return branch, err
}

func yamlScalar(tag, value string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: tag, Value: value}
}

func numberTag(n json.Number) string {
	if strings.ContainsAny(n.String(), ".eE") {
		return "!!float"
	}
	return "!!int"
}

// Table aligns its rows in columns.
type Table struct{ w *tabwriter.Writer }

// NewTable begins a table with its header. Call Flush at its end.
func NewTable(w io.Writer, header ...any) Table {
	t := Table{tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)}
	t.Row(header...)
	return t
}

// Row adds a row. It escapes control characters in the cells.
func (t Table) Row(cells ...any) {
	for i, cell := range cells {
		if i > 0 {
			fmt.Fprint(t.w, "\t")
		}
		fmt.Fprint(t.w, sanitize.Text(fmt.Sprint(cell)))
	}
	fmt.Fprintln(t.w)
}

// Flush writes the table: the widths of its columns are known only then.
func (t Table) Flush() error { return t.w.Flush() }
