package config_test

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/config"
)

var rewrite = flag.Bool("rewrite", false, "rewrite reference.yaml from the comments of the fields")

// TestReference checks that reference.yaml matches the field comments and loads as the defaults, and
// that each example loads.
func TestReference(t *testing.T) {
	w := &writer{T: t, docs: fieldDocs(t)}
	want := "# Every field of /etc/swarmdr/config.yaml. What is not in a comment is the default;\n# what is in one is an example.\n" +
		w.fields(reflect.TypeFor[config.Config](), reflect.ValueOf(config.Default()), "")
	if *rewrite {
		if err := os.WriteFile("reference.yaml", []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if config.Reference() != want {
		t.Error("reference.yaml does not match the field comments: go test ./internal/config -run TestReference -rewrite")
	}
	c, err := load(t, config.Reference())
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(c, config.Default()) {
		t.Errorf("the reference is not the default: %+v", c)
	}
	w.loadExamples()
}

func load(t *testing.T, text string, checks ...config.Check) (config.Config, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return config.Load(path, checks...)
}

// fieldDocs returns the comments of the fields, by TYPE.FIELD.
func fieldDocs(t *testing.T) map[string]string {
	docs := map[string]string{}
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		tree, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(tree, func(n ast.Node) bool {
			spec, ok := n.(*ast.TypeSpec)
			if !ok {
				return true
			}
			fields, ok := spec.Type.(*ast.StructType)
			for i := 0; ok && i < len(fields.Fields.List); i++ {
				for _, name := range fields.Fields.List[i].Names {
					docs[spec.Name.Name+"."+name.Name] = fields.Fields.List[i].Doc.Text()
				}
			}
			return true
		})
	}
	return docs
}

// writer writes the reference.
type writer struct {
	*testing.T
	docs map[string]string
}

func (w *writer) fields(t reflect.Type, defaults reflect.Value, indent string) string {
	var out strings.Builder
	for i := range t.NumField() {
		f := t.Field(i)
		if indent == "" {
			out.WriteString("\n")
		}
		out.WriteString(w.doc(t, f, indent))
		out.WriteString(w.field(f, defaults.Field(i), indent))
	}
	return out.String()
}

// doc returns a field's comment, with Go names replaced by YAML keys.
func (w *writer) doc(t reflect.Type, f reflect.StructField, indent string) string {
	text := strings.ReplaceAll(w.docs[t.Name()+"."+f.Name], "\n", " ")
	if strings.TrimSpace(text) == "" {
		w.Errorf("%s.%s is not described", t.Name(), f.Name)
	}
	for other := range t.Fields() {
		name := other.Tag.Get("yaml")
		if name == "" {
			w.Errorf("%s.%s has no name in the file", t.Name(), other.Name)
		}
		if acronym := strings.HasPrefix(other.Name, "URL"); acronym && other.Name != f.Name {
			continue
		}
		text = regexp.MustCompile(`(^|[ (])`+other.Name+`\b`).ReplaceAllString(text, "${1}"+name)
	}
	return wrap(text, indent+"# ")
}

// wrap breaks a text into lines of 80 characters.
func wrap(text, prefix string) string {
	var out strings.Builder
	line := prefix
	for _, word := range strings.Fields(text) {
		if len(line)+len(word) > 79 && line != prefix {
			out.WriteString(strings.TrimRight(line, " ") + "\n")
			line = prefix
		}
		line += word + " "
	}
	return out.String() + strings.TrimRight(line, " ") + "\n"
}

// field renders a field with its default, or with its example in a comment.
func (w *writer) field(f reflect.StructField, value reflect.Value, indent string) string {
	name, example := f.Tag.Get("yaml"), f.Tag.Get("example")
	switch {
	case f.Type.Kind() == reflect.Struct:
		return indent + name + ":\n" + w.fields(f.Type, value, indent+"  ")
	case f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct:
		text := indent + name + ":\n"
		for i := range value.Len() {
			text += indent + "  - " + value.Index(i).Field(0).String() + "\n"
		}
		return text + comment(w.item(f.Type.Elem(), indent+"  "), indent+"  ")
	case !value.IsZero():
		return indent + name + ": " + plain(w.T, value) + "\n"
	}
	if _, ok := f.Tag.Lookup("example"); !ok {
		w.Errorf("%s has neither a default nor an example", f.Name)
	}
	return indent + "# " + name + ": " + example + "\n"
}

// item renders an example list item with all of its fields.
func (w *writer) item(t reflect.Type, indent string) string {
	text, dash := "", indent+"- "
	for f := range t.Fields() {
		text += w.doc(t, f, strings.Replace(dash, "-", " ", 1)) + dash + f.Tag.Get("yaml") + ": " + f.Tag.Get("example") + "\n"
		dash = indent + "  "
	}
	return text
}

// comment comments out text, after the indent.
func comment(text, indent string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		out.WriteString(indent + "# " + strings.TrimPrefix(line, indent))
	}
	return out.String()
}

// plain formats a default as a user would write it.
func plain(t *testing.T, value reflect.Value) string {
	switch v := value.Interface().(type) {
	case config.Size:
		return fmt.Sprintf("%dGiB", v>>30)
	case []string:
		return "[" + strings.Join(v, ", ") + "]"
	case config.Duration:
		return v.String()
	}
	text, err := yaml.Marshal(value.Interface())
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// loadExamples loads the example of each field of the file by itself.
func (w *writer) loadExamples() {
	t := reflect.TypeFor[config.Config]()
	for i := range t.NumField() {
		f := t.Field(i)
		text := w.field(f, reflect.ValueOf(config.Default()).Field(i), "")
		if f.Name == "Notify" {
			text += "schedules:\n" + w.item(reflect.TypeFor[config.Schedule](), "  ")
		}
		w.Run(f.Name, func(t *testing.T) {
			if _, err := load(t, uncomment(text)); err != nil {
				t.Errorf("%v\n%s", err, uncomment(text))
			}
		})
	}
}

// uncomment turns examples into fields; the comments of an entry's fields stay.
func uncomment(text string) string {
	return regexp.MustCompile(`(?m)^( *)# ( *(- )?[a-z_]+:( .*)?)$`).ReplaceAllString(text, "$1$2")
}
