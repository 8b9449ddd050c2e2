package web

import (
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// The longest texts to show, in characters.
const (
	maxName = 80
	maxText = 400
	maxWord = 20 // the longest word that is never wrapped
)

// when is a formatted time, empty if unknown.
type when struct {
	ISO, Text, Ago string
}

// Runs keeps the date on one line.
func (w when) Runs() []run { return runs(w.Text) }

// part is plain text, or a command that the text has in backquotes.
type part struct {
	Code bool
	Runs []run
}

// run is text that is wrapped in one way. Class is a CSS class, or empty for the default.
type run struct{ Class, Text string }

// Parts splits the text at backquotes, unless one of them is unmatched.
func (l line) Parts() (parts []part) {
	if strings.Count(l.Text, "`")%2 == 1 {
		return []part{{Runs: runs(l.Text)}}
	}
	for i, s := range strings.Split(l.Text, "`") {
		parts = append(parts, part{Code: i%2 == 1, Runs: runs(s)})
	}
	return parts
}

// runs marks the words that are too long for a cell, which may break anywhere, and those with a
// hyphen, such as host names and flags, which a browser would break at the hyphen.
func runs(s string) (all []run) {
	from, at := 0, 0
	for word := range strings.SplitSeq(s, " ") {
		class := ""
		if utf8.RuneCountInString(word) > maxWord {
			class = "long"
		} else if strings.Contains(word, "-") {
			class = "whole"
		}
		if class != "" {
			all = append(all, run{Text: s[from:at]}, run{class, word})
			from = at + len(word)
		}
		at += len(word) + 1
	}
	return append(all, run{Text: s[from:]})
}

// clock formats times relative to now.
type clock struct{ now time.Time }

func (c clock) when(at time.Time) when {
	if at.IsZero() {
		return when{}
	}
	at = at.UTC()
	return when{ISO: units.Timestamp(at), Text: units.Time(at), Ago: c.ago(at)}
}

func (c clock) ago(at time.Time) string {
	past := c.now.Sub(at)
	switch {
	case past < 0:
		return "in " + units.Age(-past)
	case past < time.Second:
		return "now"
	default:
		return units.Age(past) + " ago"
	}
}

// clean truncates untrusted text and blanks line breaks and direction marks.
func clean(s string, maxRunes int) string {
	var b strings.Builder
	n := 0
	for _, r := range s {
		if n == maxRunes {
			return b.String() + "…"
		}
		if !unicode.IsPrint(r) {
			r = ' '
		}
		b.WriteRune(r)
		n++
	}
	return b.String()
}

func name(s string) string { return clean(s, maxName) }

func text(s string) string { return clean(s, maxText) }

// shortenName cuts the middle out of a name: host names differ at their ends.
func shortenName(s string, maxRunes int) string {
	all := []rune(name(s))
	if len(all) <= maxRunes {
		return string(all)
	}
	head := (maxRunes - 1) / 2
	return string(all[:head]) + "…" + string(all[len(all)-(maxRunes-1-head):])
}

func count(n int, noun string) string { return words.Count(n, noun, noun+"s") }
