package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// ExtensionPrefix begins the name of a top-level field that only holds anchors, as in a Compose file.
const ExtensionPrefix = "x-"

// field is a node of the file, with the type that it decodes to.
type field struct {
	path string // such as stores[0].url
	name string // the path without indexes: stores.url
	line int
	node *yaml.Node
	typ  reflect.Type

	warned bool
}

// walk visits the known fields and list items of a document, each before its children.
func walk(doc *yaml.Node, visit func(field)) {
	if len(doc.Content) > 0 {
		field{node: doc.Content[0], typ: reflect.TypeFor[Config]()}.walk(visit)
	}
}

func (f field) walk(visit func(field)) {
	visit(f)
	switch {
	case f.isSection():
		for pair := range slices.Chunk(f.node.Content, 2) {
			if key, typ := pair[0].Value, fieldType(f.typ, pair[0].Value); typ != nil {
				field{path: joinPath(f.path, key), name: joinPath(f.name, key), line: pair[0].Line, node: pair[1], typ: typ}.walk(visit)
			}
		}
	case f.isList():
		for i, item := range f.node.Content {
			field{path: fmt.Sprintf("%s[%d]", f.path, i), name: f.name, line: item.Line, node: item, typ: f.typ.Elem()}.walk(visit)
		}
	}
}

func (f field) isSection() bool {
	return f.node.Kind == yaml.MappingNode && f.typ.Kind() == reflect.Struct
}

func (f field) isList() bool {
	return f.node.Kind == yaml.SequenceNode && f.typ.Kind() == reflect.Slice
}

func isNull(n *yaml.Node) bool { return n.ShortTag() == "!!null" }

func joinPath(parent, key string) string { return strings.TrimPrefix(parent+"."+key, ".") }

// fieldType returns nil if the section has no such field.
func fieldType(section reflect.Type, key string) reflect.Type {
	for f := range section.Fields() {
		if f.Tag.Get("yaml") == key {
			return f.Type
		}
	}
	return nil
}

// isCommand reports whether the field of that name is a program with its arguments.
func isCommand(name string) bool {
	return strings.HasSuffix(name, "_command") || name == "engine.stop" || name == "engine.start" || name == "schedules.run"
}

// isPath reports whether the field of that name is a file or a directory.
func isPath(name string) bool {
	return (strings.HasSuffix(name, "file") && name != "stores.profile") || strings.HasSuffix(name, "dir") || name == "agent.socket"
}

// removeUnknown removes and reports the fields that do not exist.
func removeUnknown(doc *yaml.Node) (problems []Problem) {
	walk(doc, func(f field) {
		if !f.isSection() {
			return
		}
		var known []*yaml.Node
		for pair := range slices.Chunk(f.node.Content, 2) {
			if key := pair[0].Value; fieldType(f.typ, key) != nil {
				known = append(known, pair...)
			} else if !isNull(pair[0]) && (f.path != "" || !strings.HasPrefix(key, ExtensionPrefix)) {
				problems = append(problems, Problem{Line: pair[0].Line, Text: fmt.Sprintf("unknown field %.60s", key)})
			}
		}
		f.node.Content = known
	})
	return problems
}
