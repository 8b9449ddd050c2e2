package cli

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// printRepairPlan writes a plan for a swarm that still has a leader.
func printRepairPlan(w io.Writer, p *recovery.Plan, data dataPlan, flags string, d *details) error {
	var b strings.Builder
	e := p.Evidence
	printPlanSummary(&b, p, data, flags)
	fmt.Fprintln(&b, "SITUATION")
	fmt.Fprintf(&b, "  swarm     %s has a quorum, according to %s\n", e.Serving.ClusterID, e.Serving.Through)
	for _, n := range e.Serving.Nodes {
		if n.Manager || n.Voter {
			fmt.Fprintf(&b, "  manager   %s, node %s: %s\n", cmp.Or(n.Hostname, "no name"), n.ID, describeNode(n))
		}
	}
	for _, broken := range p.Broken {
		fmt.Fprintf(&b, "  broken    %s: %s\n", broken.Hostname, sanitize.Text(broken.Why))
	}
	for _, m := range e.Managers {
		fmt.Fprintf(&b, "  dockerd   %s, %s: %s\n", m.Name, m.Host, sanitize.Text(describeManager(m, d)))
	}
	d.printHint(&b)
	printIdentities(&b, p)
	printServicePlan(&b, p, data)
	fmt.Fprintf(&b, "\nPLAN  %s: %s\n", p.Situation, p.Why)
	for i, step := range p.Steps {
		fmt.Fprintf(&b, "  %d. %s\n", i+1, step.Text)
	}
	printWarnings(&b, p)
	fmt.Fprintf(&b, "\nThe run counts the voters again before each step, and stops if the quorum is at risk.\n")
	printConfirm(&b, p, flags)
	_, err := io.WriteString(w, b.String())
	return err
}

func describeNode(n recovery.Node) string {
	var states []string
	switch {
	case n.Voter && n.Reachable:
		states = append(states, "reachable")
	case n.Voter:
		states = append(states, "UNREACHABLE")
	default:
		states = append(states, "not a voter")
	}
	if n.Leader {
		states = append(states, "leader")
	}
	if n.Down {
		states = append(states, "down")
	}
	return strings.Join(states, ", ")
}

// planLabel names a plan by its method, or by its situation if it has none.
func planLabel(p *recovery.Plan) string {
	if p.Method == recovery.Auto {
		return string(p.Situation)
	}
	return string(p.Method)
}
