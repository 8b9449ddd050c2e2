package setup

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// document is a configuration file that can be edited without losing its comments.
// Fields are named by their paths: "agent.http".
type document struct{ file *yaml.Node }

func parseDocument(text []byte) (document, error) {
	file := &yaml.Node{}
	if err := yaml.Unmarshal(textfile.Normalize(text), file); err != nil {
		return document{}, fmt.Errorf("read configuration: %v", err)
	}
	if len(file.Content) == 0 || file.Content[0].Kind != yaml.MappingNode {
		file = &yaml.Node{Kind: yaml.DocumentNode, Content: []*yaml.Node{{Kind: yaml.MappingNode}}}
	}
	return document{file}, nil
}

func (d document) root() *yaml.Node { return d.file.Content[0] }

func (d document) text() ([]byte, error) {
	var b bytes.Buffer
	enc := yaml.NewEncoder(&b)
	enc.SetIndent(2)
	if err := enc.Encode(d.file); err != nil {
		return nil, fmt.Errorf("write configuration: %v", err)
	}
	err := enc.Close()
	return b.Bytes(), err
}

// hasValuesOf reports whether text differs in layout and comments at most.
func (d document) hasValuesOf(text []byte) bool {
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

// get returns the zero node for a field that is missing.
func get(n *yaml.Node, path string) *yaml.Node {
	for key := range strings.SplitSeq(path, ".") {
		i := keyIndex(n, key)
		if i < 0 {
			return &yaml.Node{}
		}
		n = n.Content[i+1]
	}
	return n
}

func set(n *yaml.Node, path string, value *yaml.Node) {
	for key := range strings.SplitSeq(path, ".") {
		if n.Kind != yaml.MappingNode {
			*n = yaml.Node{Kind: yaml.MappingNode}
		}
		if keyIndex(n, key) < 0 {
			n.Content = append(n.Content, scalar(key), &yaml.Node{})
		}
		n = get(n, key)
	}
	if value.Kind == yaml.ScalarNode {
		value.LineComment = n.LineComment
	}
	*n = *value
}

// setIfGiven sets a field unless the text is empty.
func setIfGiven(n *yaml.Node, path, text string) {
	if text != "" {
		set(n, path, scalar(text))
	}
}

func remove(n *yaml.Node, path string) {
	if parent, rest, nested := strings.Cut(path, "."); nested {
		remove(get(n, parent), rest)
	} else if i := keyIndex(n, path); i >= 0 {
		n.Content = slices.Delete(n.Content, i, i+2)
	}
}

// addMissing copies the fields that a mapping lacks from another one.
func addMissing(to, from *yaml.Node) {
	if to.Kind != yaml.MappingNode || from.Kind != yaml.MappingNode {
		return
	}
	for field := range slices.Chunk(from.Content, 2) {
		key := field[0].Value
		switch own := get(to, key); {
		case own.IsZero():
			to.Content = append(to.Content, field...)
		case own.Tag == "!!null":
			*own = *field[1]
		case key != "retention": // two policies do not mix
			addMissing(own, field[1])
		}
	}
}

func scalar(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
}

func sequence(texts []string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	for _, text := range texts {
		n.Content = append(n.Content, scalar(text))
	}
	return n
}

// values returns the texts of a sequence.
func values(n *yaml.Node) (texts []string) {
	for _, item := range n.Content {
		texts = append(texts, item.Value)
	}
	return texts
}
