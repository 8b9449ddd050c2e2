package web

import (
	"strings"
	"time"
	"unicode"

	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// The longest texts to show, in characters.
const (
	maxName = 80
	maxText = 400
)

// when is a formatted time, empty if unknown.
type when struct {
	ISO, Text, Ago string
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
