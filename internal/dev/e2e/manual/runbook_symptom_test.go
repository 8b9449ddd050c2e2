package manual_test

import (
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/swarmdr/swarmdr/docs/runbooks"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

// seenSymptoms has the quotations that commands printed, each prefixed with the name of its runbook.
var seenSymptoms sync.Map

// symptom expects a command to print one of the named quotations, by default those in the section
// "Symptom".
func symptom(r *e2e.Runbook, node, line string, named ...string) {
	r.Helper()
	told := quotations(r.T, r.Page)
	if len(named) > 0 {
		told = named
	}
	r.WaitFor(line+" shows a symptom", func() bool {
		out, _ := r.Shell(node, "{ "+line+"\n} 2>&1")
		said := slices.DeleteFunc(slices.Clone(told), func(quote string) bool { return !strings.Contains(normalizeText(out), quote) })
		for _, quote := range said {
			seenSymptoms.Store(r.Page+": "+quote, true)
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
	for part := range strings.SplitSeq(e2e.SectionOf(t, runbook, "Symptom"), "\n\n") {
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
