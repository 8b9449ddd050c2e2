package web

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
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
	return when{ISO: at.Format(time.RFC3339), Text: at.Format("2006-01-02 15:04:05 UTC"), Ago: c.ago(at)}
}

func (c clock) ago(at time.Time) string {
	past := c.now.Sub(at)
	switch {
	case past < 0:
		return "in " + span(-past)
	case past < time.Second:
		return "now"
	default:
		return span(past) + " ago"
	}
}

// span formats a duration in one unit.
func span(d time.Duration) string {
	switch {
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", d/time.Second)
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", d/time.Hour)
	case d < 2*365*24*time.Hour:
		return fmt.Sprintf("%d days", d/(24*time.Hour))
	default:
		return fmt.Sprintf("%d years", d/(365*24*time.Hour))
	}
}

// preciseSpan is span with precision below ten seconds.
func preciseSpan(d time.Duration) string {
	if d < time.Second {
		return fmt.Sprintf("%.3g ms", float64(d)/float64(time.Millisecond))
	}
	if d < 10*time.Second {
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	return span(d)
}

func size(n int64) string {
	units := []string{"B", "kB", "MB", "GB", "TB"}
	f, unit := float64(n), 0
	for f >= 1000 && unit < len(units)-1 {
		f, unit = f/1000, unit+1
	}
	if unit == 0 || f >= 100 {
		return fmt.Sprintf("%.0f %s", f, units[unit])
	}
	return fmt.Sprintf("%.1f %s", f, units[unit])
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

func count(n int, noun string) string { return terminal.Count(n, noun, noun+"s") }
