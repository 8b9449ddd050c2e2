package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// maxListedInPlan is the number of names in a list of a plan, without --verbose.
const maxListedInPlan = 6

// sheet collects the fields of a plan or a journal.
type sheet struct {
	strings.Builder
	screen  terminal.Screen
	verbose bool
	// label is the label of the previous field. It is not repeated.
	label string
}

func newSheet(s *terminal.Streams) *sheet { return &sheet{screen: s.Screen, verbose: s.Verbose} }

func (b *sheet) styled(label string, style terminal.Style, texts ...string) {
	for _, text := range texts {
		shown := label
		if label == b.label && label != "Warning" { // a warning need not be a sentence, so its label shows where it begins
			shown = ""
		}
		b.label = label
		if label == "Problem" { // it quotes errors
			b.WriteString(b.screen.Field(shown, terminal.LabelWidth, style, text))
		} else {
			b.WriteString(b.screen.Advice(shown, terminal.LabelWidth, style, text))
		}
	}
}

func (b *sheet) field(label string, texts ...string) { b.styled(label, terminal.Plain, texts...) }

func (b *sheet) fieldf(label, format string, args ...any) {
	b.field(label, fmt.Sprintf(format, args...))
}

func (b *sheet) command(line string) { b.WriteString(terminal.Command(terminal.LabelWidth, line)) }

func (b *sheet) paragraph(text string) { b.WriteString(b.screen.Advice("", 0, terminal.Plain, text)) }

// gap ends a block with one empty line.
func (b *sheet) gap() {
	if b.Len() > 0 && !strings.HasSuffix(b.String(), "\n\n") {
		b.WriteString("\n")
	}
	b.label = ""
}

func (b *sheet) list(names []string) string {
	if b.verbose {
		return words.List(names)
	}
	return words.ListSome(names, maxListedInPlan)
}

// table aligns rows of four cells, and wraps the last cell.
func (b *sheet) table(rows [][4]string) {
	const minLastWidth = 24
	var widths [3]int
	for _, row := range rows {
		for i := range widths {
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i])+2)
		}
	}
	indent := widths[0] + widths[1] + widths[2]
	if b.screen.Columns > 0 {
		indent = max(0, min(indent, b.screen.Columns-minLastWidth))
	}
	for _, row := range rows {
		first := fmt.Sprintf("%-*s%-*s%s", widths[0], row[0], widths[1], row[1], row[2])
		b.WriteString(b.screen.Field(first, indent, terminal.Plain, row[3]))
	}
}

// remark is a text about one subject, such as a service. Remarks with the same before and after become one
// entry, with the list of their subjects between the two.
type remark struct {
	text                   string
	before, subject, after string
}

// remarkOn returns a remark that is merged with the same text about other services. The text is in the singular,
// so the merged entry is about each service.
func remarkOn(service, text string) remark {
	single := "service " + service + ": " + text
	masked := maskService(text, service)
	if pronoun, predicate, _ := strings.Cut(masked, " "); strings.EqualFold(pronoun, "it") {
		return remark{single, "Each of the services ", service, " " + predicate}
	}
	return remark{single, "For each of the services ", service, ": " + masked}
}

// maskService replaces the name of a service with the placeholder SERVICE.
func maskService(text, service string) string {
	if service == "" {
		return text
	}
	return regexp.MustCompile(" "+regexp.QuoteMeta(service)+"([ `])").ReplaceAllString(text, " SERVICE$1")
}

// remarks writes one entry for each cause, or with --verbose for each remark.
func (b *sheet) remarks(label string, all []remark) {
	for _, group := range groupInOrder(all, func(r remark) string { return r.before + r.after }) {
		var subjects, texts []string
		for _, r := range group {
			subjects = appendOnce(subjects, r.subject)
			texts = appendOnce(texts, r.text)
		}
		if len(subjects) > 1 && !b.verbose {
			texts = []string{group[0].before + b.list(subjects) + group[0].after}
		}
		b.field(label, texts...)
	}
}

// groupInOrder returns the groups in the order of their first members.
func groupInOrder[T any](all []T, key func(T) string) (groups [][]T) {
	index := map[string]int{}
	for _, one := range all {
		k := key(one)
		if _, ok := index[k]; !ok {
			index[k] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], one)
	}
	return groups
}

func appendOnce(all []string, one string) []string {
	if slices.Contains(all, one) {
		return all
	}
	return append(all, one)
}
