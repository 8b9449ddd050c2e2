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

## Old and missing series

node_exporter serves a textfile however old it is. An agent that stops leaves only its version,
the time of its last report and the times of its schedules in the file. An agent that is killed
leaves everything. The shipped rules handle both cases:

| Case | Effect |
|---|---|
| A report is two minutes older than the newest one of its swarm. | Alerts about the swarm ignore it. The recording rule ` + "`swarmdr:outdated`" + ` lists such instances, so load the whole rules file. |
| A report is five minutes old. | ` + "`SwarmdrReportStale`" + ` fires after five more. Alerts about that manager, and about the age of backups and drills, use its last values. |
| An agent cannot tell whether there is a quorum. | ` + "`SwarmdrQuorumLost`" + ` goes by the other agents. |
| The series of one manager are missing. | ` + "`SwarmdrAgentAbsent`" + ` fires if another agent asks that one, and ` + "`SwarmdrAgentDown`" + ` if the job's name begins with swarmdr. |
| The series of a whole swarm are missing. | ` + "`SwarmdrAgentAbsent`" + ` fires. If another swarm is still scraped, it resolves after a day. |

If all agents have stopped, nobody can see a lost quorum, and only the alerts about the agents and
the age of backups fire. Each manager needs its own ` + "`instance`" + ` label, and a correct clock.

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
