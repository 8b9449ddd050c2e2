package cli

import (
	"fmt"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// printServicePlan lists what to copy to each host, and what happens to each service.
func printServicePlan(b *strings.Builder, p *recovery.Plan) {
	if p.Services == nil {
		return
	}
	var lines strings.Builder
	line := func(key, format string, args ...any) {
		fmt.Fprintf(&lines, "  %-9s %s\n", key, sanitize.Text(fmt.Sprintf(format, args...)))
	}
	for _, h := range p.Evidence.Hosts {
		for _, r := range h.Missing {
			line("missing", "on %s: %s", h.Name, r)
		}
		for _, r := range h.Unchecked {
			line("unchecked", "on %s: %s", h.Name, r)
		}
	}
	for _, g := range p.Services.Guards {
		if len(g.Missing) == 0 {
			line("waits", "service %s may start only where its data is", g.Service)
		}
		for _, home := range g.Missing {
			if p.ChecksOnReturn(home) {
				line("waits", "service %s starts when the run has found %s", g.Service, home)
			} else {
				line("HELD", "service %s does not start without %s", g.Service, home)
			}
		}
	}
	for _, a := range p.Services.Stranded {
		line("STRANDED", "the constraints of service %s match only %s, and will match no node", a.Service, strings.Join(a.Nodes, ", "))
	}
	if lines.Len() > 0 {
		fmt.Fprintf(b, "\nSERVICES\n%s", lines.String())
	}
	if strings.Contains(lines.String(), "\n  HELD ") || strings.HasPrefix(lines.String(), "  HELD ") {
		b.WriteString("  Copy the data before the run, or afterwards and then run `swarmdr services release SERVICE`.\n")
	}
}

// printProblems lists what a finished recovery leaves to the operator.
func printProblems(b *strings.Builder, j *recovery.Journal) {
	if len(j.Problems) == 0 || j.Undo != nil {
		return
	}
	b.WriteString("\nNEEDS ATTENTION\n")
	for _, p := range j.Problems {
		what := "service " + p.Service
		if p.Service == "" {
			what = "node " + p.Node
		}
		fmt.Fprintf(b, "  %s: %s\n    %s\n", sanitize.Text(what), sanitize.Text(p.Reason), sanitize.Text(p.Remedy))
	}
}
