// Package runbooks embeds the runbooks, one for each failure.
package runbooks

import (
	"embed"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

//go:embed *.md
var files embed.FS

// ErrUnknown is returned by Read for a name that no runbook has.
var ErrUnknown = errors.New("no such runbook")

// Runbook is one document.
type Runbook struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	Text  string `json:"text"` // markdown
}

// Names returns the names of all runbooks, sorted.
func Names() []string {
	entries, err := files.ReadDir(".")
	if err != nil {
		return nil // an embedded directory is always there
	}
	var names []string
	for _, e := range entries {
		if name := strings.TrimSuffix(e.Name(), ".md"); name != "README" {
			names = append(names, name)
		}
	}
	return names
}

// Read returns the runbook of that name, or ErrUnknown.
func Read(name string) (Runbook, error) {
	text, err := files.ReadFile(name + ".md")
	if err != nil || name == "README" {
		return Runbook{}, fmt.Errorf("read runbook %q: %w", name, ErrUnknown)
	}
	title, _, _ := strings.Cut(string(text), "\n")
	return Runbook{Name: name, Title: strings.TrimPrefix(title, "# "), Text: markExamples(string(text))}, nil
}

var (
	// example matches a recorded screen, and the comment that names its golden file.
	example = regexp.MustCompile("(?s)<!-- screen: \\S+ -->\n```text\n(.*?)```")
	token   = regexp.MustCompile(`--confirm \w+`)
)

// markExamples sets the screens of the test swarm apart from the commands, which have the reader's
// own host names. Each line becomes a shell comment, so that pasting it does nothing.
func markExamples(text string) string {
	return example.ReplaceAllStringFunc(text, func(block string) string {
		screen := example.FindStringSubmatch(block)[1]
		screen = token.ReplaceAllString(screen, "--confirm EXAMPLE")
		var b strings.Builder
		b.WriteString("```text\n#| EXAMPLE from another swarm. Do not copy its commands.\n#|\n")
		for line := range strings.Lines(screen) {
			b.WriteString(strings.TrimSpace("#| "+line) + "\n")
		}
		return b.String() + "```"
	})
}

// code matches fenced blocks and inline code.
var code = regexp.MustCompile("(?s)```.*?```|`[^`]+`")

// Fill replaces placeholders in code, except in examples. It also returns those that have no value.
func (r Runbook) Fill(values map[string]string) (text string, left []Word) {
	used := map[string]bool{}
	text = code.ReplaceAllStringFunc(r.Text, func(code string) string {
		if strings.HasPrefix(code, "```text\n") {
			return code
		}
		return anyWord().ReplaceAllStringFunc(code, func(name string) string {
			used[name] = true
			if value := values[name]; value != "" {
				return value
			}
			return name
		})
	})
	for _, w := range Words() {
		if used[w.Name] && values[w.Name] == "" {
			left = append(left, w)
		}
	}
	return text, left
}

func anyWord() *regexp.Regexp {
	var names []string
	for _, w := range Words() {
		names = append(names, w.Name)
	}
	return regexp.MustCompile(`\b(` + strings.Join(names, "|") + `)\b`)
}
