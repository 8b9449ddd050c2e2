package cli

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func (v planScreen) restores(service, nodeID string) bool { return v.supplies(service, nodeID, false) }

func (v planScreen) supplies(service, nodeID string, image bool) bool {
	return slices.ContainsFunc(v.Volumes, func(f volume.Forecast) bool {
		return f.Restores && f.Service == service && f.NodeID == nodeID && (f.Backup.Method == workload.Save) == image
	})
}

// describeRestores returns what a host gets from the backups.
func (v planScreen) describeRestores(h recovery.MappedHost) string {
	var names []string
	var images int
	var size int64
	for _, f := range v.Volumes {
		if !f.Restores || f.NodeID != h.NodeID {
			continue
		}
		size += f.Backup.Bytes
		if f.Backup.Method == workload.Save {
			images++
		} else {
			names = append(names, f.Service)
		}
	}
	if len(names) > 3 {
		names = []string{words.Count(len(names), "service", "services")}
	}
	if images > 0 {
		names = append(names, words.Count(images, "image", "images"))
	}
	switch {
	case len(names) > 0:
		return words.List(names) + " (" + units.Size(size) + ")"
	case h.IsHere() && v.Evidence.Snapshot == nil:
		return "none; its data stays"
	}
	return "none"
}

// summarizeDataLoss returns the age of the oldest data that is restored, and the data that is not restored.
func (v planScreen) summarizeDataLoss(b *sheet) (lines []string) {
	if v.Services == nil {
		return nil
	}
	var restored, lacking, moved []string
	for _, r := range v.Services.Restores {
		restored = appendOnce(restored, r.Service)
	}
	if len(restored) > 0 {
		oldest := slices.MinFunc(v.Services.Restores, func(a, b recovery.DataBackup) int { return a.Started.Compare(b.Started) })
		backups := words.Plural(len(restored), "its backup of ", "their backups. The oldest, of "+oldest.Service+", is from ")
		lines = append(lines, "What "+b.list(restored)+" wrote after "+backups+timeAndAge(oldest.Started)+".")
	}
	unplaced := v.notRestored()
	for _, g := range v.Services.Guards {
		for _, home := range g.Missing {
			name := g.Service + " on " + home.Hostname
			if !v.restores(g.Service, home.NodeID) && !v.ChecksOnReturn(home) && !slices.Contains(unplaced, name) {
				lacking = append(lacking, name)
			}
		}
	}
	if len(lacking) > 0 {
		lines = append(lines, "The data of "+b.list(lacking)+". This plan does not restore it, so each of these services stays down. "+
			"Keep the old disks, which may have the only copy.")
	}
	if len(unplaced) > 0 {
		lines = append(lines, "The plan does not restore the data of "+b.list(unplaced)+". If such a host is lost, name a new one for it.")
	}
	for _, m := range v.Services.Moved {
		moved = appendOnce(moved, m.Service)
	}
	if len(moved) > 0 {
		lines = append(lines, "Swarm has started "+b.list(moved)+" elsewhere, without the data. A warning above has the command that restores it.")
	}
	return lines
}

// notRestored names the services whose data stays on nodes that get no host, or stays in its backup for another reason.
func (v planScreen) notRestored() (names []string) {
	p := v.Plan
	if p.Evidence.Snapshot != nil && p.Services.Model != nil {
		for _, s := range p.Services.Model.DataServices() {
			for _, home := range s.Homes {
				if _, hasHost := p.HostOf(home.NodeID); !hasHost {
					names = append(names, s.Name+" on "+home.Hostname)
				}
			}
		}
	}
	for _, f := range v.Volumes {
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

// printServices lists what to copy to each host, and the services that need attention.
func (v planScreen) printServices(b *sheet) {
	if v.Services == nil {
		return
	}
	v.printHostNeeds(b)
	v.printGuards(b)
	v.printBackups(b)
	var risks, stranded []remark
	for _, r := range v.AtRisk {
		state := " are not protected: "
		if r.State == inventory.NotKnown {
			state = " may not be protected: "
		}
		risks = append(risks, remark{r.String(), "", r.Service, state + maskService(r.Reason, r.Service)})
	}
	for _, a := range v.Services.Stranded {
		after := " match only " + words.List(a.Nodes) + ", and will match no node"
		stranded = append(stranded, remark{"the constraints of service " + a.Service + after, "the constraints of ", a.Service, after})
	}
	b.remarks("At risk", risks)
	b.remarks("Stranded", stranded)
	b.field("Conflict", v.Services.Sharing.Conflicts...)
}

func (v planScreen) printHostNeeds(b *sheet) {
	var missing, unchecked, settings []remark
	for _, h := range v.Evidence.Hosts {
		on := "on " + h.Name + ": "
		for _, r := range h.Missing {
			if !v.supplies(r.Service, h.NodeID, r.Kind == workload.Image) {
				missing = append(missing, remark{on + r.String(), on, r.String(), ""})
			}
		}
		for _, r := range h.Unchecked {
			unchecked = append(unchecked, remark{on + r.String(), on, r.String(), ""})
		}
	}
	for _, h := range v.Evidence.HostSettings {
		for _, text := range h.Needs {
			settings = append(settings, remark{"on " + h.Name + ": " + text, "on ", h.Name, ": " + text})
		}
	}
	b.remarks("Missing", missing)
	b.remarks("Unchecked", unchecked)
	b.remarks("Prepare", settings)
	if len(settings) > 0 {
		b.field("Prepare", "No backup has these settings of Docker. Check them before the run.")
	}
}

func (v planScreen) printGuards(b *sheet) {
	var waiting, held []remark
	for _, g := range v.Services.Guards {
		service := "service " + g.Service
		if len(g.Missing) == 0 && b.verbose {
			waiting = append(waiting, remark{text: service + " may start only where its data is"})
		}
		for _, home := range g.Missing {
			switch {
			case v.restores(g.Service, home.NodeID):
			case v.ChecksOnReturn(home):
				waiting = append(waiting, remark{service + " starts when the run has found " + home.String(), "", g.Service, " start when the run has found their data"})
			default:
				held = append(held, remark{service + " does not start without " + home.String() + ".", "", g.Service, " do not start without their data."})
			}
		}
	}
	b.remarks("Waits", waiting)
	b.remarks("Held", held)
	if len(held) > 0 {
		b.field("Held", "Copy the data before the run, or copy it later and use `swarmdr services release`.")
	}
}

func (v planScreen) printBackups(b *sheet) {
	var paths []string
	var cautions, unused []remark
	for _, f := range v.Volumes {
		service := "service " + f.Service + " on " + f.Hostname
		switch {
		case f.Restores:
			if b.verbose {
				b.fieldf("Restore", "%s on %s gets %s", workload.ParseSubject(f.Service).Describe(), f.Hostname, f.Backup)
			}
			for _, part := range f.Backup.Parts {
				if part.Kind == workload.Bind { // a forged backup could name any path, so all are shown
					paths = appendOnce(paths, part.Source+" on "+f.Hostname)
				}
			}
			for _, text := range append(volume.Cautions(f.Backup, f.Skipped), f.ImageCautions...) {
				cautions = append(cautions, remarkOn(f.Service, text))
			}
			for _, kept := range f.Kept {
				cautions = append(cautions, remarkOn(f.Service, fmt.Sprintf("%s has files in %s already, which stay in place of the backup", f.Hostname, kept)))
			}
		case hasMoved(v.Plan, f): // a warning has its command
		case len(f.Kept) > 0:
			text := fmt.Sprintf("%s keeps the files that are there, and does not get %s", service, f.Backup)
			unused = append(unused, remark{text, "", f.Service, " keep the files that are on " + f.Hostname + ", and do not get their backups"})
		case f.Problem != "":
			text := fmt.Sprintf("%s cannot get %s: %s", service, f.Backup, f.Problem)
			unused = append(unused, remark{text, "", f.Service, " cannot get their backups: " + f.Problem})
		case v.question == "" || v.offersRun || b.verbose: // the question has the same advice
			before := "If " + f.Hostname + " is lost, add " + flagFor(v.Plan, f.NodeID) + " " + f.Hostname + "=ssh://root@ADDRESS to restore "
			text := before + f.Service + "."
			if b.verbose {
				text += fmt.Sprintf(" It has %s, which `swarmdr volume restore` can also restore later.", f.Backup)
			}
			unused = append(unused, remark{text, before, f.Service, "."})
		}
	}
	if len(paths) > 0 && !b.verbose {
		b.field("Restore", "The run writes to "+words.List(paths)+".")
	}
	b.remarks("Backups", unused)
	if len(v.Volumes) > 0 && !v.at.IsZero() {
		b.fieldf("Backups", "The plan uses the newest backups that had finished by %s.", units.Time(v.at))
	}
	b.remarks("Warning", cautions)
}

// printConstraints lists the constraints that follow a new host name or node ID.
func printConstraints(b *sheet, p *recovery.Plan) {
	for _, id := range p.Identities {
		if len(id.Rewritten) > 0 {
			b.fieldf("Later", "%s gets a new node ID. The run rewrites the node.id constraints of %s. Update your stack files too.", id.Name, b.list(id.Rewritten))
		}
		if len(id.Manual) > 0 {
			b.fieldf("Later", "%s gets a new node ID. Change the node.id constraints of %s yourself. An update reruns a job, and may start a service without its data.", id.Name, b.list(id.Manual))
		}
	}
	if p.Services == nil {
		return
	}
	var all []remark
	for _, r := range p.Services.Renamings {
		before := fmt.Sprintf("The run changes %s in ", r.Changes)
		after := ". Update your stack files too."
		if r.Manual {
			before = fmt.Sprintf("Change %s in ", r.Changes)
			after = " yourself, because an update would rerun or move the service."
		}
		all = append(all, remark{before + "service " + r.Service + after, before, r.Service, after})
	}
	b.remarks("Later", all)
}
