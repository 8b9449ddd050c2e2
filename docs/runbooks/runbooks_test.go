package runbooks

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func all(t *testing.T) []Runbook {
	t.Helper()
	var all []Runbook
	for _, name := range Names() {
		r, err := Read(name)
		require.NoError(t, err)
		all = append(all, r)
	}
	if len(all) == 0 {
		t.Fatal("no runbooks")
	}
	return all
}

// Each runbook has a title, the same sections in the same order, and commands for the diagnosis, the
// fix and the verification.
func TestForm(t *testing.T) {
	want := []string{"Symptom", "Confirm the problem", "What not to do", "What to do", "Verify the result"}
	for _, r := range all(t) {
		if r.Title == "" || !strings.HasPrefix(r.Text, "# "+r.Title+"\n\n") {
			t.Errorf("%s: title %q", r.Name, r.Title)
		}
		sections := strings.Split(r.Text, "\n## ")[1:]
		var names []string
		for _, s := range sections {
			name, text, _ := strings.Cut(s, "\n")
			names = append(names, name)
			commands := slices.Contains([]string{"Confirm the problem", "What to do", "Verify the result"}, name)
			if commands && !strings.Contains(text, "\n```sh\n") {
				t.Errorf("%s: no command in %q", r.Name, name)
			}
		}
		if last := len(names) - 1; last >= 0 && names[last] == "Roll back" {
			names = names[:last]
		}
		if !slices.Equal(names, want) {
			t.Errorf("%s: sections %q, want %q and perhaps \"Roll back\"", r.Name, names, want)
		}
	}
}

// Each upper-case word in a code block must be a known placeholder.
func TestWordsAreKnown(t *testing.T) {
	block := regexp.MustCompile("(?s)\n```sh\n(.*?)```")
	capitals := regexp.MustCompile(`\b[A-Z]{4,}\b`)
	for _, r := range all(t) {
		for _, m := range block.FindAllStringSubmatch(r.Text, -1) {
			for _, word := range capitals.FindAllString(m[1], -1) {
				if !slices.ContainsFunc(Words(), func(w Word) bool { return w.Name == word }) {
					t.Errorf("%s: unknown placeholder %s", r.Name, word)
				}
			}
			if strings.Contains(m[1], "\\\n") {
				t.Errorf("%s: a command of several lines:\n%s", r.Name, m[1])
			}
		}
	}
}

// The README must explain each placeholder as Words does, and list each runbook.
func TestReadme(t *testing.T) {
	data, err := os.ReadFile("README.md")
	require.NoError(t, err)
	text := string(data)
	for _, w := range Words() {
		if !strings.Contains(text, "| `"+w.Name+"` | "+w.Meaning+" |\n") {
			t.Errorf("no line | `%s` | %s |", w.Name, w.Meaning)
		}
	}
	for _, r := range all(t) {
		if line := "- [" + r.Title + "](" + r.Name + ".md)\n"; !strings.Contains(text, line) {
			t.Errorf("no line %s", line)
		}
	}
}

func TestRead(t *testing.T) {
	for _, name := range []string{"", "nope", "README", "../runbooks/README", "quorum-lost.md"} {
		if r, err := Read(name); !errors.Is(err, ErrUnknown) {
			t.Errorf("%q: %q, %v", name, r.Title, err)
		}
	}
}

func TestExamplesAreMarkedAndNotFilled(t *testing.T) {
	const page = "<!-- screen: a/b.txt -->\n```text\nSERVICE `LOST`\n\n  run --confirm abc123 -v\n```\n\nSERVICE `SERVICE`\n"
	const want = "```text\n#| EXAMPLE from another swarm. Do not copy its commands.\n#|\n" +
		"#| SERVICE `LOST`\n#|\n#|   run --confirm EXAMPLE -v\n```\n\nSERVICE `db`\n"
	text, left := Runbook{Text: markExamples(page)}.Fill(map[string]string{"SERVICE": "db"})
	if text != want || len(left) > 0 {
		t.Errorf("%q with %v left, want %q", text, left, want)
	}
}

func TestNoRunbookHasAnUnmarkedExample(t *testing.T) {
	unmarked := regexp.MustCompile("<!--.*|```text\n[^#].*|--confirm [a-z0-9]+")
	for _, r := range all(t) {
		if found := unmarked.FindString(r.Text); found != "" {
			t.Errorf("%s prints %q", r.Name, found)
		}
	}
}

func TestFill(t *testing.T) {
	r := Runbook{Text: "# LOST\n\nTOKEN `a LOST b`, `LOSTS`\n\n```sh\nrun --fenced LOST TOKEN\n```\n> LOST\n"}
	text, left := r.Fill(map[string]string{"LOST": "m1,m2", "STORE": "x"})
	want := "# LOST\n\nTOKEN `a m1,m2 b`, `LOSTS`\n\n```sh\nrun --fenced m1,m2 TOKEN\n```\n> LOST\n"
	if text != want {
		t.Errorf("%q, want %q", text, want)
	}
	if len(left) != 1 || left[0].Name != "TOKEN" {
		t.Errorf("left: %v", left)
	}
}
