package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// dataPlan is what a recovery does with the backups of volumes.
type dataPlan struct {
	forecasts []volume.Forecast
	at        time.Time // zero for the newest backups
	atRisk    []volumes.Verdict
}

func (d dataPlan) restores(service, nodeID string) bool { return d.supplies(service, nodeID, false) }

func (d dataPlan) supplies(service, nodeID string, image bool) bool {
	return slices.ContainsFunc(d.forecasts, func(f volume.Forecast) bool {
		return f.Restores && f.Service == service && f.NodeID == nodeID && (f.Backup.Method == workload.Save) == image
	})
}

// summarizeLoss returns a sentence with the age of the oldest data that is restored, and one for the data without a backup.
func (d dataPlan) summarizeLoss(p *recovery.Plan) (lines []string) {
	if p.Services == nil {
		return nil
	}
	if all := p.Services.Restores; len(all) > 0 {
		oldest := slices.MinFunc(all, func(a, b recovery.DataBackup) int { return a.Started.Compare(b.Started) })
		lines = append(lines, fmt.Sprintf("Restored services lose what they wrote after their backups. The oldest is from %s (%s old, service %s).",
			units.Timestamp(oldest.Started), age(oldest.Started), oldest.Service))
	}
	var lacking []string
	for _, g := range p.Services.Guards {
		if slices.ContainsFunc(g.Missing, func(h workload.Home) bool { return !d.restores(g.Service, h.NodeID) && !p.ChecksOnReturn(h) }) {
			lacking = append(lacking, g.Service)
		}
	}
	if len(lacking) > 0 {
		lines = append(lines, "No backup of their own is restored for these services: "+strings.Join(lacking, ", ")+".")
	}
	if names := d.notRestored(p); len(names) > 0 {
		lines = append(lines, "The plan does not restore the data of "+words.List(names)+". If such a host is lost, name a new one for it.")
	}
	for _, b := range p.Services.Moved {
		lines = append(lines, "Service "+b.Service+" runs on another node without its data. The warnings have the command that restores it.")
	}
	var risky []string
	for _, v := range d.atRisk {
		risky = append(risky, v.Service)
	}
	if len(risky) > 0 {
		lines = append(lines, "The backups are not known to protect "+words.ListSome(risky, 10)+". The section SERVICES has the reasons.")
	}
	return lines
}

// hostReminders returns the sentences about what a recovery cannot do for new hosts.
func hostReminders(p *recovery.Plan) (lines []string) {
	var unprepared, others []string
	for _, h := range p.Evidence.HostSettings {
		if len(h.Needs) > 0 && !slices.Contains(unprepared, h.Name) {
			unprepared = append(unprepared, h.Name)
		}
		if mapped, _ := p.HostOf(h.NodeID); !mapped.IsHere() {
			others = append(others, mapped.Name)
		}
	}
	if len(unprepared) > 0 {
		lines = append(lines, "Services need settings of Docker on "+words.List(unprepared)+" that no backup has. Check the section SERVICES before the run.")
	}
	if p.Evidence.Serving == nil && len(p.NewAddresses()) > 0 {
		lines = append(lines, "The addresses change. Update the DNS names and load balancers that point to the old hosts.")
	} else if len(others) > 0 {
		lines = append(lines, "Update the DNS names and load balancers that point to "+words.List(others)+", unless the address stays the same.")
	}
	return lines
}

// notRestored names the services whose data stays on nodes that get no host, or stays in its backup for another reason.
func (d dataPlan) notRestored(p *recovery.Plan) (names []string) {
	if p.Evidence.Snapshot != nil && p.Services.Model != nil {
		for _, s := range p.Services.Model.DataServices() {
			for _, home := range s.Homes {
				if _, hasHost := p.HostOf(home.NodeID); !hasHost {
					names = append(names, s.Name+" on "+home.Hostname)
				}
			}
		}
	}
	for _, f := range d.forecasts {
		_, hasHost := p.HostOf(f.NodeID)
		staysInBackup := !f.Restores && len(f.Kept) == 0 && f.Backup.Method != workload.Save
		if staysInBackup && !hasMoved(p, f) && (hasHost || p.Evidence.Snapshot != nil) {
			names = append(names, f.Service+" on "+f.Backup.Hostname)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// flagFor returns the flag that names the new host of a node.
func flagFor(p *recovery.Plan, nodeID string) string {
	if slices.ContainsFunc(p.Evidence.Workers, func(w recovery.Worker) bool { return w.NodeID == nodeID }) {
		return "--worker"
	}
	return "--manager"
}

// hasMoved reports whether Swarm has started the service elsewhere, without the data of a lost node.
func hasMoved(p *recovery.Plan, f volume.Forecast) bool {
	return p.Services != nil && slices.ContainsFunc(p.Services.Moved, func(b recovery.DataBackup) bool { return b.Service == f.Service && b.NodeID == f.NodeID })
}

func (d dataPlan) print(p *recovery.Plan, line func(key, format string, args ...any)) {
	for _, f := range d.forecasts {
		switch {
		case f.Restores:
			line("restore", "%s on %s gets %s", workload.ParseSubject(f.Service).Describe(), f.Hostname, f.Backup)
			for _, text := range append(volume.Cautions(f.Backup, f.Skipped), f.ImageCautions...) {
				line("caution", "service %s: %s", f.Service, text)
			}
			for _, kept := range f.Kept {
				line("caution", "service %s: %s has files in %s already, which stay in place of the backup", f.Service, f.Hostname, kept)
			}
		case hasMoved(p, f): // a warning has its command
		case len(f.Kept) > 0:
			line("keep", "service %s on %s keeps the files that are there, and does not get %s", f.Service, f.Hostname, f.Backup)
		case f.Problem != "":
			line("backup", "service %s on %s cannot get %s: %s", f.Service, f.Hostname, f.Backup, f.Problem)
		default:
			line("backup", "service %s has %s. If %s is lost, add %s %[3]s=ssh://root@ADDRESS, or restore it later with `swarmdr volume restore`.",
				f.Service, f.Backup, f.Hostname, flagFor(p, f.NodeID))
		}
	}
	for _, v := range d.atRisk {
		line("at risk", "%s", v)
	}
	if len(d.forecasts) > 0 && !d.at.IsZero() {
		line("backup", "These are the newest backups that had finished by %s.", units.Time(d.at))
	}
}

// printServicePlan lists what to copy to each host, and what happens to each service.
func printServicePlan(b *strings.Builder, p *recovery.Plan, data dataPlan) {
	if p.Services == nil {
		return
	}
	var lines strings.Builder
	line := func(key, format string, args ...any) {
		fmt.Fprintf(&lines, "  %-9s %s\n", key, sanitize.Text(fmt.Sprintf(format, args...)))
	}
	for _, h := range p.Evidence.Hosts {
		for _, r := range h.Missing {
			if !data.supplies(r.Service, h.NodeID, r.Kind == workload.Image) {
				line("missing", "on %s: %s", h.Name, r)
			}
		}
		for _, r := range h.Unchecked {
			line("unchecked", "on %s: %s", h.Name, r)
		}
	}
	for _, h := range p.Evidence.HostSettings {
		for _, text := range h.Needs {
			line("prepare", "on %s: %s", h.Name, text)
		}
	}
	for _, g := range p.Services.Guards {
		if len(g.Missing) == 0 {
			line("waits", "service %s may start only where its data is", g.Service)
		}
		for _, home := range g.Missing {
			if data.restores(g.Service, home.NodeID) {
				continue
			}
			if p.ChecksOnReturn(home) {
				line("waits", "service %s starts when the run has found %s", g.Service, home)
			} else {
				line("HELD", "service %s does not start without %s", g.Service, home)
			}
		}
	}
	data.print(p, line)
	for _, r := range p.Services.Renamings {
		if r.Manual {
			line("MANUAL", "change %s in service %s yourself, because an update would run it again or move it", r.Changes, r.Service)
		} else {
			line("rename", "the run changes %s in service %s. Update its stack file too.", r.Changes, r.Service)
		}
	}
	for _, a := range p.Services.Stranded {
		line("STRANDED", "the constraints of service %s match only %s, and will match no node", a.Service, words.List(a.Nodes))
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
	if len(j.Problems) == 0 || (j.Undo != nil && !j.Undo.GossipChecked) {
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
