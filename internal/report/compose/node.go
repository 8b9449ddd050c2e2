package compose

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/docker/spec/unconverted"
)

// section is a YAML mapping that is being built. It keeps the order of its
// entries, and omits empty values like Compose's own files.
type section struct{ *yaml.Node }

func newSection() section { return section{&yaml.Node{Kind: yaml.MappingNode}} }

func (s section) add(key string, value *yaml.Node) {
	s.Content = append(s.Content, scalar(key), value)
}

// open adds a mapping, even if it remains empty.
func (s section) open(key string) section {
	sub := newSection()
	s.add(key, sub.Node)
	return sub
}

func (s section) nonEmpty(key string, sub section) {
	if len(sub.Content) > 0 {
		s.add(key, sub.Node)
	}
}

func (s section) text(key, value string) {
	if value != "" {
		s.add(key, text(value))
	}
}

// duration adds a duration, unless it is nil. A duration that is too large for Go stays in the spec.
func (s section) duration(key string, value *time.Duration) {
	if value != nil {
		s.add(key, text(value.String()))
	}
}

func (s section) list(key string, items []string) {
	if len(items) == 0 {
		return
	}
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for _, item := range items {
		list.Content = append(list.Content, text(item))
	}
	s.add(key, list)
}

// set is list without duplicates, which Compose refuses for some keys.
func (s section) set(key string, items []string) {
	var once []string
	for _, item := range items {
		if !slices.Contains(once, item) {
			once = append(once, item)
		}
	}
	s.list(key, once)
}

func (s section) flag(key string, on bool) {
	if on {
		s.add(key, literal("true"))
	}
}

// items adds a list of mappings.
func (s section) items(key string, items []section) {
	if len(items) == 0 {
		return
	}
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for _, item := range items {
		list.Content = append(list.Content, item.Node)
	}
	s.add(key, list)
}

// number adds a number, even 0.
func number[T ~int32 | ~int64 | ~uint32 | ~uint64](s section, key string, value T) {
	s.add(key, literal(fmt.Sprint(value)))
}

func positive[T ~int32 | ~int64 | ~uint32 | ~uint64](s section, key string, value T) {
	if value != 0 {
		number(s, key, value)
	}
}

// literal returns a node for a number or a boolean.
func literal(value string) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Value: value} }

// text returns a node for a string without variables for docker stack deploy.
func text(value string) *yaml.Node { return scalar(escape(value)) }

func escape(value string) string { return strings.ReplaceAll(value, "$", "$$") }

// scalar returns a node for a string that YAML 1.1 (Docker up to 20.10) and 1.2
// read the same way.
func scalar(value string) *yaml.Node {
	node := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: value}
	if !isPlain(value) || slices.Contains(reservedWords(), strings.ToLower(value)) {
		node.Style = yaml.DoubleQuotedStyle
	}
	return node
}

// isPlain is stricter than YAML: it refuses anything that could be a number, a
// date or a mapping.
func isPlain(value string) bool {
	odd := func(r rune) bool { return !isWord(r) && !strings.ContainsRune("-./:@", r) }
	if value == "" || (value[0] < 'A' && value[0] != '/') || value[0] == '_' {
		return false
	}
	return !strings.ContainsFunc(value, odd) && !strings.HasSuffix(value, ":")
}

func reservedWords() []string {
	return []string{"y", "n", "yes", "no", "on", "off", "true", "false", "null"}
}

// pop moves a field from a copy of a spec into the Compose file.
func pop[T any](p *T) T { return unconverted.Pop(p) }
