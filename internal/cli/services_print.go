package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/ops/services"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

func (p *listingPage) impact(impact workload.Impact) {
	if impact.IsZero() {
		p.WriteString(p.screen.Paragraph("Every task keeps running, or can move to another node and leaves no data behind."))
	}
	for _, a := range impact.Separated {
		one := workload.Impact{Separated: []workload.Affected{a}}
		p.field("separated", terminal.Bad, one.String())
	}
	for _, a := range impact.Stranded {
		one := workload.Impact{Stranded: []workload.Affected{a}}
		p.field("stranded", terminal.Warning, one.String())
	}
	if len(impact.Separated) > 0 {
		p.WriteString("\n")
		p.toDo("Pin each separated service to its node first. To see the commands, run `swarmdr services --verbose`.")
	}
}

func (p *listingPage) services(r *services.Report) {
	if len(r.Services) == 0 {
		p.WriteString("The swarm has no services.\n")
		return
	}
	backups := map[string][]health.DataBackup{}
	for _, one := range r.DataBackups {
		backups[one.Service] = append(backups[one.Service], one)
	}
	var warnings, notes []serviceFinding
	if r.DataBackupsError != "" {
		warnings = append(warnings, serviceFinding{text: "The backups of volumes cannot be read: " + r.DataBackupsError, remedy: "Run `swarmdr store check`."})
	}
	hasWarning := map[string]bool{}
	for _, f := range findingsOfServices(r.Services, backups) {
		if f.isNote {
			notes = append(notes, f)
		} else {
			warnings = append(warnings, f)
			hasWarning[f.service] = true
		}
	}
	count := words.Count(len(r.Services), "service", "services")
	if len(warnings) == 0 {
		p.field("ok", terminal.Good, "Checked "+count+". No task is missing, and none can move without its data.")
		p.WriteString("\n")
	}
	p.findings(warnings)

	if p.isComplete || len(r.Services) <= maxListed {
		p.needs(r.Services, backups)
		if len(notes) > 0 {
			p.WriteString("\n")
		}
	} else if len(hasWarning) > 0 {
		p.field("Services", terminal.Plain, fmt.Sprintf("%d of %s have no warning.", len(r.Services)-len(hasWarning), count))
	}
	p.findings(notes)
	if !p.isComplete && (len(r.Services) > maxListed || len(warnings)+len(notes) > 1) {
		p.field("More", terminal.Plain, "Name a service to see its own findings, or add --verbose for all services.")
	}
}

// findingsOfServices returns what has gone wrong before what may go wrong.
func findingsOfServices(needs []workload.Need, backups map[string][]health.DataBackup) []serviceFinding {
	var failures, data, risks []serviceFinding
	for _, n := range needs {
		data = append(data, dataBackupFindings(n.Name, backups[n.Name])...)
		for _, r := range n.Risks {
			f := serviceFinding{service: n.Name, kind: r.Code, text: n.Name + " (" + r.Code + "): " + r.Text, remedy: r.Remedy}
			f.isNote = r.Code == workload.SingleNode || r.Code == workload.ImageNotResolved
			switch r.Code {
			case workload.IsHeld, workload.NotRunning, workload.DataLeftBehind:
				failures = append(failures, f)
			default:
				risks = append(risks, f)
			}
		}
	}
	return slices.Concat(failures, data, risks)
}

func (p *listingPage) needs(needs []workload.Need, backups map[string][]health.DataBackup) {
	rows := [][]string{{"SERVICE", "TASKS", "RUNS ON", "DATA BACKUP", "NEEDS"}}
	for _, n := range needs {
		nodes := strings.Join(n.Nodes, ", ")
		if len(n.Nodes) > 3 {
			nodes = fmt.Sprintf("%d nodes", len(n.Nodes))
		}
		tasks := fmt.Sprintf("%d/%d", n.Running, n.Desired)
		rows = append(rows, []string{n.Name, tasks, cmp.Or(nodes, "-"), formatDataBackup(backups[n.Name]), cmp.Or(formatNeeds(n), "-")})
	}
	p.WriteString(p.screen.Table(rows))
}

// formatNeeds leaves the platforms to the JSON output, because most images list several.
func formatNeeds(n workload.Need) string {
	needs := slices.Clone(n.Constraints)
	for _, d := range n.Data {
		needs = append(needs, d.String())
	}
	for _, port := range n.HostPorts {
		needs = append(needs, "port "+port)
	}
	return strings.Join(needs, ", ")
}
