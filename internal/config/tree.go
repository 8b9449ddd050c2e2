package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// The limits apply after aliases are expanded. A configuration has a few hundred nodes on five levels.
const (
	maxNodes = 20_000
	maxDepth = 50
	maxBytes = 2 * textfile.MaxSize
)

const tooDeep = "the file is nested too deeply, or an alias contains itself"

// Tree is the YAML of a configuration file. Both documents are zero nodes for an empty file.
type Tree struct {
	// Written is the document as written in the file.
	Written *yaml.Node
	// Plain is a copy without aliases and merge keys, and with the canonical spelling of keywords,
	// numbers and booleans. It shares no nodes, so an edit changes one field only.
	Plain *yaml.Node

	lines [][]byte
}

// ParseTree reads the YAML of a configuration without validating its fields. It returns an *Error.
func ParseTree(path string, data []byte) (Tree, error) {
	t, problems := parseTree(data)
	if len(problems) > 0 {
		return t, newError(path, problems)
	}
	return t, nil
}

func parseTree(data []byte) (Tree, []Problem) {
	if len(data) > textfile.MaxSize {
		return Tree{}, []Problem{{Text: fmt.Sprintf("the file is too large: it has more than %d bytes", textfile.MaxSize)}}
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return Tree{}, syntaxProblems(err)
	}
	t := Tree{Written: &yaml.Node{}, lines: bytes.Split(text, []byte("\n"))}
	dec := yaml.NewDecoder(bytes.NewReader(text))
	if err := dec.Decode(t.Written); err != nil && !errors.Is(err, io.EOF) {
		return t, append(typingProblems(t.lines), syntaxProblems(err)...)[:1]
	}
	if err := dec.Decode(new(yaml.Node)); !errors.Is(err, io.EOF) {
		return t, []Problem{{Text: "more than one document"}}
	}
	var e expander
	t.Plain = e.expand(t.Written, "", 0)
	if e.limit != nil {
		return t, []Problem{*e.limit}
	}
	walk(t.Plain, respell)
	return t, e.problems
}

// expander copies a tree within the limits. The YAML library has insufficient limits: it compares
// every pair of keys, and reports each pair that is equal.
type expander struct {
	nodes, bytes int
	problems     []Problem
	limit        *Problem // the limit that was exceeded
}

// expand copies n, which is the value of key.
func (e *expander) expand(n *yaml.Node, key string, depth int) *yaml.Node {
	if !e.admit(n, depth) {
		return &yaml.Node{}
	}
	if n.Kind == yaml.AliasNode {
		c := e.expand(n.Alias, key, depth+1)
		c.Line = n.Line
		c.HeadComment = n.HeadComment
		c.LineComment = cmp.Or(n.LineComment, c.LineComment)
		c.FootComment = n.FootComment
		return c
	}
	c := *n
	c.Anchor = ""
	c.Content = nil
	if n.Kind == yaml.MappingNode {
		c.Content = e.merge(e.fields(n, key, depth))
		return &c
	}
	for _, item := range n.Content {
		c.Content = append(c.Content, e.expand(item, "", depth+1))
	}
	return &c
}

func (e *expander) admit(n *yaml.Node, depth int) bool {
	e.nodes = e.nodes + 1
	e.bytes = e.bytes + len(n.Value) + len(n.HeadComment) + len(n.LineComment) + len(n.FootComment)
	switch {
	case e.limit != nil:
	case depth > maxDepth:
		e.limit = &Problem{Line: n.Line, Text: tooDeep}
	case e.nodes > maxNodes || e.bytes > maxBytes:
		e.limit = &Problem{Text: fmt.Sprintf("the file is too large: with its aliases expanded, it has more than %d keys and values, or more than %d bytes", maxNodes, maxBytes)}
	}
	return e.limit == nil
}

// fields copies the keys and values of a mapping. It reports a repeated key once.
func (e *expander) fields(n *yaml.Node, parent string, depth int) (content []*yaml.Node) {
	firstLine, count := map[string]int{}, map[string]int{}
	for pair := range slices.Chunk(n.Content, 2) {
		key := e.expand(pair[0], "", depth+1)
		// YAML 1.1 tools, such as Ansible, read the word on as a boolean and write it back as true.
		if parent == "notify" && (key.Value == "true" || key.Value == "True") {
			key.Value = "on"
			key.Tag = "!!str"
			key.Style = 0
		}
		count[key.Value]++
		switch count[key.Value] {
		case 1:
			firstLine[key.Value] = key.Line
			content = append(content, key, e.expand(pair[1], key.Value, depth+1))
		case 2:
			e.problems = append(e.problems, Problem{Line: key.Line, Text: fmt.Sprintf("mapping key %.60q already defined at line %d", key.Value, firstLine[key.Value])})
		}
	}
	return content
}

// merge replaces the key << with the fields that it names. The mapping's own fields take precedence,
// then the fields of earlier sources: https://yaml.org/type/merge.html.
func (e *expander) merge(content []*yaml.Node) []*yaml.Node {
	at := -1
	has := map[string]bool{}
	for i := 0; i < len(content); i += 2 {
		has[content[i].Value] = true
		if content[i].ShortTag() == "!!merge" {
			at = i
		}
	}
	if at < 0 {
		return content
	}
	sources := content[at+1 : at+2]
	if sources[0].Kind == yaml.SequenceNode {
		sources = sources[0].Content
	}
	var merged []*yaml.Node
	for _, source := range sources {
		if source.Kind != yaml.MappingNode {
			e.problems = append(e.problems, Problem{Line: content[at].Line, Text: "the merge key << needs fields, or an alias of fields"})
			break
		}
		for pair := range slices.Chunk(source.Content, 2) {
			if !has[pair[0].Value] {
				has[pair[0].Value], merged = true, append(merged, pair...)
			}
		}
	}
	return slices.Replace(content, at, at+2, merged...)
}
