package notify

import (
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

const (
	maxTitle = 120
	maxLine  = 400
)

func (f finding) message(r *health.Report, c Condition) Message {
	reminder := ""
	if !c.Notified.IsZero() && len(c.news()) == 0 {
		reminder = "still: "
	}
	lines := f.describe(r)
	if f.Runbook != "" {
		lines = append(lines, "Runbook: "+f.Runbook)
	}
	lines = append(lines, fmt.Sprintf("Since %s. %s", formatTime(c.Since), origin(r)))
	m := compose("swarmdr "+r.Local.Hostname+": "+reminder+lines[0], lines)
	m.Critical = f.Status == quorum.StatusCritical
	return m
}

// Test returns the message of `swarmdr notify test`.
func Test(hostname string, at time.Time) Message {
	text := "test: notifications work"
	return compose("swarmdr "+hostname+": "+text, []string{text, "Sent by swarmdr on " + hostname + " at " + formatTime(at) + "."})
}

func origin(r *health.Report) string {
	text := "Reported by swarmdr on " + r.Local.Hostname
	if id := r.Local.ClusterID; id != "" {
		text += " of the swarm " + id[:min(len(id), 8)]
	}
	return text + "."
}

func compose(title string, lines []string) Message {
	for i, line := range lines {
		lines[i] = shorten(sanitize.Text(line), maxLine)
	}
	return Message{Title: shorten(sanitize.Text(title), maxTitle), Text: strings.Join(lines, "\n")}
}

// shorten truncates text to a limit in bytes, without splitting a rune.
func shorten(text string, maxBytes int) string {
	if len(text) <= maxBytes {
		return text
	}
	for maxBytes > 0 && !utf8.RuneStart(text[maxBytes]) {
		maxBytes--
	}
	return text[:maxBytes] + "…"
}

func formatTime(at time.Time) string {
	if at.IsZero() {
		return "never"
	}
	return units.Time(at)
}
