package metrics

import (
	"fmt"
	"strings"
)

// Document returns docs/metrics.md.
func Document() string {
	var b strings.Builder
	b.WriteString(preface)
	for _, g := range groups() {
		fmt.Fprintf(&b, "\n## %s\n\n| Metric | Kind | Labels | Meaning |\n|---|---|---|---|\n", g.title)
		for _, m := range g.metrics {
			fmt.Fprintf(&b, "| `%s`%s | %s | %s | %s |\n", m.name, mark(m), m.formatKind(), formatLabels(m), m.help)
		}
	}
	return b.String()
}

const preface = `# Metrics

The agent serves them at ` + "`/metrics`" + `, or writes them to a file. Without an agent
` + "`swarmdr metrics --textfile FILE`" + ` writes them for the textfile collector of
node_exporter; those with a star need an agent.

What is not known is left out, never exported as 0: a series ends when
its value becomes unknown. A time is in seconds since 1970; where the text says
so, 0 stands for never. Sizes are in bytes.

They hold without a quorum. Then ` + "`swarmdr_quorum_source{source=\"log\"}`" + ` is 1: the
voters come from the raft log on disk, and each was asked on its own port.
` + "`swarmdr_report_timestamp_seconds`" + ` is the time of the last check.

Each agent reports on the whole swarm and its own manager. Rules that are about
the swarm therefore take the maximum or the minimum over the agents; see
` + "`schedules/prometheus/swarmdr.rules.yaml`" + `. No label holds a secret, and each metric
has at most 128 series.

This file is written by ` + "`go test ./internal/report/metrics -rewrite`" + `.
`

func mark(m metric) string {
	if m.agent {
		return " \\*"
	}
	return ""
}

func (m metric) formatKind() string {
	if m.counter {
		return "counter"
	}
	return "gauge"
}

func formatLabels(m metric) string {
	if len(m.labels) == 0 {
		return ""
	}
	return "`" + strings.Join(m.labels, "`, `") + "`"
}
