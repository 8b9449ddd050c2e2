package e2e

import (
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/swarmdr/swarmdr/docs/runbooks"
)

// seenSymptoms has the quotations that commands printed, each prefixed with the name of its runbook.
var seenSymptoms sync.Map

// symptom expects a command to print one of the named quotations, by default those in the section
// "Symptom".
func (r *runbook) symptom(node, line string, named ...string) {
	r.Helper()
	told := quotations(r.T, r.name)
	if len(named) > 0 {
		told = named
	}
	r.waitFor(line+" shows a symptom", func() bool {
		out, _ := r.shell(node, "{ "+line+"\n} 2>&1")
		said := slices.DeleteFunc(slices.Clone(told), func(quote string) bool { return !strings.Contains(normalizeText(out), quote) })
		for _, quote := range said {
			seenSymptoms.Store(r.name+": "+quote, true)
		}
		return len(said) > 0
	})
}

// wantAllSeen checks that each quotation was printed, except those that link to their source.
func wantAllSeen(t *testing.T) {
	for _, name := range runbooks.Names() {
		for _, quote := range quotations(t, name) {
			if _, seen := seenSymptoms.Load(name + ": " + quote); !seen && !strings.Contains(quote, "](https://github.com/") {
				t.Errorf("%s: no test has seen %q", name, quote)
			}
		}
	}
}

func quotations(t *testing.T, runbook string) []string {
	t.Helper()
	var told []string
	for part := range strings.SplitSeq(sectionOf(t, runbook, "Symptom"), "\n\n") {
		if strings.HasPrefix(part, "> ") {
			told = append(told, normalizeText(strings.ReplaceAll("\n"+part, "\n> ", " ")))
		}
	}
	return told
}

var numbers = regexp.MustCompile(`\d+`)

// normalizeText removes line breaks and masks numbers.
func normalizeText(text string) string {
	return numbers.ReplaceAllString(strings.Join(strings.Fields(text), " "), "N")
}

func (r *runbook) section(title string) string {
	r.Helper()
	return sectionOf(r.T, r.name, title)
}

// sectionOf returns the text of a section, such as "What to do", or of a subsection, whose title
// follows a slash.
func sectionOf(t *testing.T, runbook, title string) string {
	t.Helper()
	book, err := runbooks.Read(runbook)
	if err != nil {
		t.Fatal(err)
	}
	text, mark := book.Text, "\n## "
	for part := range strings.SplitSeq(title, "/") {
		_, rest, found := strings.Cut(text, mark+part+"\n")
		if !found {
			t.Fatalf("%s has no section %q", runbook, title)
		}
		text, _, _ = strings.Cut("\n"+rest, mark)
		mark = "\n### "
	}
	return text
}
