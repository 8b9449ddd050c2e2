// Package document edits a configuration file without losing its comments, and extracts the part
// that managers share.
package document

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// Document is a configuration file. Fields are named by their paths: "agent.http".
type Document struct{ file *yaml.Node }

// Parse reads a file. An empty one has no fields.
func Parse(text []byte) (Document, error) {
	file := &yaml.Node{}
	if err := yaml.Unmarshal(textfile.Normalize(text), file); err != nil {
		return Document{}, fmt.Errorf("read configuration: %v", err)
	}
	if len(file.Content) == 0 || file.Content[0].Kind != yaml.MappingNode {
		file = &yaml.Node{Kind: yaml.DocumentNode, Content: []*yaml.Node{{Kind: yaml.MappingNode}}}
	}
	return Document{file}, nil
}

// SetComment sets the comment at the top of the file.
func (d Document) SetComment(text string) { d.file.HeadComment = text }

// Root returns the mapping at the top, which may be edited.
func (d Document) Root() *yaml.Node { return d.file.Content[0] }

// Text returns the file.
func (d Document) Text() ([]byte, error) {
	var b bytes.Buffer
	enc := yaml.NewEncoder(&b)
	enc.SetIndent(2)
	if err := enc.Encode(d.file); err != nil {
		return nil, fmt.Errorf("write configuration: %v", err)
	}
	err := enc.Close()
	return b.Bytes(), err
}

// HasValuesOf reports whether text differs in layout and comments at most.
func (d Document) HasValuesOf(text []byte) bool {
	var ours, theirs any
	return d.file.Decode(&ours) == nil && yaml.Unmarshal(textfile.Normalize(text), &theirs) == nil && reflect.DeepEqual(ours, theirs)
}

// keyIndex returns the place of a key in a mapping, or -1. Its value follows it.
func keyIndex(mapping *yaml.Node, key string) int {
	for i := 0; mapping.Kind == yaml.MappingNode && i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return i
		}
	}
	return -1
}

// Get returns the zero node for a field that is missing.
func Get(n *yaml.Node, path string) *yaml.Node {
	for key := range strings.SplitSeq(path, ".") {
		i := keyIndex(n, key)
		if i < 0 {
			return &yaml.Node{}
		}
		n = n.Content[i+1]
	}
	return n
}

// Set sets a field, and adds the mappings that lead to it.
func Set(n *yaml.Node, path string, value *yaml.Node) {
	for key := range strings.SplitSeq(path, ".") {
		if n.Kind != yaml.MappingNode {
			*n = yaml.Node{Kind: yaml.MappingNode}
		}
		if keyIndex(n, key) < 0 {
			n.Content = append(n.Content, Scalar(key), &yaml.Node{})
		}
		n = Get(n, key)
	}
	if value.Kind == yaml.ScalarNode {
		value.LineComment = n.LineComment
	}
	*n = *value
}

// SetIfGiven sets a field unless the text is empty.
func SetIfGiven(n *yaml.Node, path, text string) {
	if text != "" {
		Set(n, path, Scalar(text))
	}
}

// Remove removes a field if it exists.
func Remove(n *yaml.Node, path string) {
	if parent, rest, nested := strings.Cut(path, "."); nested {
		Remove(Get(n, parent), rest)
	} else if i := keyIndex(n, path); i >= 0 {
		n.Content = slices.Delete(n.Content, i, i+2)
	}
}

// AddMissing copies the fields that a mapping lacks from another one.
func AddMissing(to, from *yaml.Node) {
	if to.Kind != yaml.MappingNode || from.Kind != yaml.MappingNode {
		return
	}
	for field := range slices.Chunk(from.Content, 2) {
		key := field[0].Value
		switch own := Get(to, key); {
		case own.IsZero():
			to.Content = append(to.Content, field...)
		case own.Tag == "!!null":
			*own = *field[1]
		case key != "retention": // two policies do not mix
			AddMissing(own, field[1])
		}
	}
}

// Scalar returns a string.
func Scalar(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
}

// Bool returns true or false.
func Bool(b bool) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Value: strconv.FormatBool(b)} }

// Sequence returns a list of strings.
func Sequence(texts []string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	for _, text := range texts {
		n.Content = append(n.Content, Scalar(text))
	}
	return n
}

// Values returns the texts of a sequence.
func Values(n *yaml.Node) (texts []string) {
	for _, item := range n.Content {
		texts = append(texts, item.Value)
	}
	return texts
}
