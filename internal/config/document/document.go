// Package document edits a configuration file without losing its comments, and extracts the part
// that managers share.
package document

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/config"
)

// Document is a configuration file. Fields are named by their paths: "agent.http".
// Aliases and merge keys are expanded, so each field can be read and changed by itself.
type Document struct {
	file    *yaml.Node
	written []byte
}

// Parse reads a file. An empty file has no fields.
func Parse(text []byte) (Document, error) {
	tree, err := config.ParseTree("file", text)
	if err != nil {
		return Document{}, fmt.Errorf("read %v", err)
	}
	if file := tree.Plain; len(file.Content) > 0 && file.Content[0].Kind == yaml.MappingNode {
		return Document{file, text}, nil
	}
	return Document{file: &yaml.Node{Kind: yaml.DocumentNode, Content: []*yaml.Node{{Kind: yaml.MappingNode}}}}, nil
}

// Flatten returns the document for readers other than its author. Its text has no aliases, and no
// extension fields, which may hold a copy of any value.
func (d Document) Flatten() Document {
	for pair := range slices.Chunk(slices.Clone(d.Root().Content), 2) {
		if key := pair[0].Value; strings.HasPrefix(key, config.ExtensionPrefix) {
			d.Root().Content = slices.Delete(d.Root().Content, keyIndex(d.Root(), key), keyIndex(d.Root(), key)+2)
		}
	}
	return Document{file: d.file}
}

// SetComment sets the comment at the top of the file.
func (d Document) SetComment(text string) { d.file.HeadComment = text }

// Root returns the mapping at the top, which may be edited.
func (d Document) Root() *yaml.Node { return d.file.Content[0] }

// Text returns the file. Sections that were not changed keep their anchors and aliases, unless they
// refer to a changed section.
func (d Document) Text() ([]byte, error) {
	var b bytes.Buffer
	enc := yaml.NewEncoder(&b)
	enc.SetIndent(2)
	if err := enc.Encode(d.withWrittenSections()); err != nil {
		return nil, fmt.Errorf("write configuration: %v", err)
	}
	err := enc.Close()
	return b.Bytes(), err
}

func (d Document) withWrittenSections() *yaml.Node {
	before, err := config.ParseTree("", d.written)
	if err != nil || d.written == nil {
		return d.file
	}
	file := *d.file
	root := *d.Root()
	file.Content, root.Content = []*yaml.Node{&root}, slices.Clone(root.Content)
	anchors := map[string]*yaml.Node{}
	for i := 0; i < len(root.Content); i += 2 {
		key := root.Content[i].Value
		written := Get(before.Written.Content[0], key)
		if written.IsZero() || !sameValues(Get(before.Plain.Content[0], key), root.Content[i+1]) {
			continue
		}
		if defined := maps.Clone(anchors); resolves(written, defined) {
			root.Content[i+1], anchors = written, defined
		}
	}
	return &file
}

// resolves reports whether each alias in n refers to a node in anchors. It adds n's anchors to the
// map.
func resolves(n *yaml.Node, anchors map[string]*yaml.Node) bool {
	if n.Kind == yaml.AliasNode {
		return anchors[n.Value] == n.Alias
	}
	if n.Anchor != "" {
		anchors[n.Anchor] = n
	}
	if n.Tag == "!!merge" {
		n.Tag = "" // the library would write the tag out
	}
	return !slices.ContainsFunc(n.Content, func(child *yaml.Node) bool { return !resolves(child, anchors) })
}

func sameValues(a, b *yaml.Node) bool {
	var x, y any
	return a.Decode(&x) == nil && b.Decode(&y) == nil && reflect.DeepEqual(x, y)
}

// HasValuesOf reports whether text equals the document, ignoring layout and comments.
func (d Document) HasValuesOf(text []byte) bool {
	theirs, err := config.ParseTree("", text)
	return err == nil && sameValues(d.file, theirs.Plain)
}

// keyIndex returns the index of a key in a mapping, or -1. Its value follows it.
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

// AddMissing copies the fields that a mapping lacks from another mapping.
func AddMissing(to, from *yaml.Node) {
	if to.Kind != yaml.MappingNode || from.Kind != yaml.MappingNode {
		return
	}
	for field := range slices.Chunk(from.Content, 2) {
		key := field[0].Value
		own := Get(to, key)
		switch {
		case own.IsZero():
			to.Content = append(to.Content, field...)
		case own.Tag == "!!null":
			*own = *field[1]
		case key != "retention": // retention policies are not merged
			AddMissing(own, field[1])
		}
	}
}

// Scalar returns a string node.
func Scalar(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	if strings.Contains(text, " - ") { // without quotes it looks like two list items
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

// Bool returns a boolean node.
func Bool(b bool) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Value: strconv.FormatBool(b)} }

// Sequence returns a list of strings.
func Sequence(texts []string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	for _, text := range texts {
		n.Content = append(n.Content, Scalar(text))
	}
	return n
}

// Values returns the strings in a sequence.
func Values(n *yaml.Node) (texts []string) {
	for _, item := range n.Content {
		texts = append(texts, item.Value)
	}
	return texts
}
