// Package runbook fills in the placeholders of a runbook with the names and addresses of this
// swarm, so that an operator can copy its commands during an outage.
package runbook

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/swarmdr/swarmdr/docs/runbooks"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
)

// Runbook is a runbook in Markdown, with the known placeholders filled in.
type Runbook struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	Text  string `json:"text,omitempty"`
	// Filled holds the values of this swarm, and Left the placeholders that remain in Text.
	Filled map[string]string `json:"filled,omitempty"`
	Left   []runbooks.Word   `json:"left,omitempty"`
	// Header names the source of the values, and lists Left.
	Header string `json:"-"`
}

// List returns the names and titles of all runbooks.
func List() ([]Runbook, error) {
	var all []Runbook
	for _, name := range runbooks.Names() {
		r, err := runbooks.Read(name)
		if err != nil {
			return nil, err
		}
		all = append(all, Runbook{Name: r.Name, Title: r.Title})
	}
	return all, nil
}

// Fill fills in a runbook from the configuration and the quorum, which is zero if the swarm is
// unknown. user logs in to the other hosts. It returns runbooks.ErrUnknown if no runbook has the name.
func Fill(name, user string, cfg config.Config, q health.Quorum) (Runbook, error) {
	r, err := runbooks.Read(name)
	if err != nil {
		return Runbook{}, err
	}
	p := newPlaceholders(cfg, user)
	p.addQuorum(q)
	p.forRunbook(name)
	text, left := r.Fill(p.values)
	for i, w := range left {
		left[i].Meaning = strings.ReplaceAll(w.Meaning, "ssh://root@", "ssh://"+p.user+"@")
	}
	return Runbook{Name: r.Name, Title: r.Title, Text: text, Filled: p.values, Left: left, Header: p.header(left)}, nil
}

// ForPage returns a runbook for the status page, with the header below the title. The report
// may be nil.
func ForPage(name string, cfg config.Config, report *health.Report) (string, error) {
	r, err := Fill(name, "root", cfg, cmp.Or(report, &health.Report{}).Quorum)
	if err != nil {
		return "", err
	}
	title, body, _ := strings.Cut(r.Text, "\n")
	return title + "\n\n" + r.Header + body, nil
}

func (p *placeholders) header(left []runbooks.Word) string {
	var b strings.Builder
	fmt.Fprintf(&b, "> %s\n", p.from)
	if len(left) > 0 {
		b.WriteString(">\n> To fill in:\n>\n")
	}
	for _, w := range left {
		fmt.Fprintf(&b, "> - %s: %s\n", w.Name, w.Meaning)
		if w.Name == "LOST" && len(p.unreachable) > 0 {
			fmt.Fprintf(&b, ">   (no answer from %s: they may still be running)\n", strings.Join(p.unreachable, ","))
		}
	}
	b.WriteString("\n")
	return b.String()
}
