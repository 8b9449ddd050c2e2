package cli

import (
	"fmt"
	"slices"

	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func (v planScreen) supplies(service, nodeID string, image bool) bool {
	return slices.ContainsFunc(v.Volumes, func(f volumerestore.Forecast) bool {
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

// flagFor returns the flag that names the new host of a node.
func flagFor(p *recovery.Plan, nodeID string) string {
	if slices.ContainsFunc(p.Evidence.Workers, func(w recovery.Worker) bool { return w.NodeID == nodeID }) {
		return "--worker"
	}
	return "--manager"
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
		state := " are not protected, each because "
		if r.State == inventory.NotKnown {
			state = " may not be protected, each because "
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
		b.field("Prepare", "No backup has these settings of the host. Check them before the run.")
	}
}

func (v planScreen) printGuards(b *sheet) {
	var waiting, held []remark
	for _, g := range v.Services.Guards {
		if len(g.Missing) == 0 && b.verbose {
			waiting = append(waiting, remark{text: "service " + g.Service + " may start only where its data is"})
		}
	}
	for _, f := range v.Fates() {
		service := "service " + f.Service
		switch {
		case f.Action == workload.CheckOnReturn:
			waiting = append(waiting, remark{service + " starts when the run has found " + f.Home.String(), "services ", f.Service, " start when the run has found their data"})
		case f.Held && f.Action != workload.Restore && f.Action != workload.Keep:
			held = append(held, remark{service + " does not start without " + f.Home.String() + ".", "services ", f.Service, " do not start without their data."})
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
	fates := v.Fates()
	for _, f := range v.Volumes {
		service := "service " + f.Service + " on " + f.Hostname
		switch {
		case f.Restores:
			if b.verbose {
				b.fieldf("Restore", "%s on %s gets %s", workload.ParseSubject(f.Service).Describe(), f.Hostname, f.Backup)
			}
			for _, part := range f.Backup.Parts {
				isWritten := !slices.Contains(f.Kept, part.Data)
				if part.Kind == workload.Bind && isWritten && !v.isOnShare(f.Service, part.Data) { // a forged backup could name any path, so all are shown
					paths = appendOnce(paths, part.Source+" on "+f.Hostname)
				}
			}
			for _, text := range f.Cautions() {
				cautions = append(cautions, remarkOn(f.Service, text))
			}
			for _, kept := range f.Kept {
				cautions = append(cautions, remarkOn(f.Service, fmt.Sprintf("%s has files in %s already, which stay in place of the backup", f.Hostname, kept)))
			}
		case fates.Of(f.Service, f.NodeID).Action == workload.ReportMove: // a warning has its command
		case v.Evidence.KeepsWorker(f.NodeID): // it has its data
		case len(f.Kept) > 0:
			text := fmt.Sprintf("%s keeps the files that are there, and does not get %s", service, f.Backup)
			unused = append(unused, remark{text, "services ", f.Service, " keep the files that are on " + f.Hostname + ", and do not get their backups"})
		case f.Problem != "":
			text := fmt.Sprintf("%s cannot get %s: %s", service, f.Backup, f.Problem)
			unused = append(unused, remark{text, "services ", f.Service, " cannot get their backups: " + f.Problem})
		case v.question == "" || v.offersRun || b.verbose: // the question has the same advice
			before := "If " + f.Hostname + " is lost, add " + flagFor(v.Plan, f.NodeID) + " " + f.Hostname + "=ssh://root@ADDRESS to restore "
			text := before + f.Service + "."
			if b.verbose {
				text += fmt.Sprintf(" It has %s, which `swarmdr volume restore` can also restore later.", f.Backup)
			}
			unused = append(unused, remark{text, before, f.Service, "."})
		}
	}
	for _, c := range v.Services.Shares {
		if c.Data.Kind == workload.Bind && c.State.IsLost() {
			paths = appendOnce(paths, c.Data.Source+" on its share")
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

func (v planScreen) isOnShare(service string, d workload.Data) bool {
	return v.Services.Model != nil && v.Services.Model.IsShared(service, d)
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

// printKeptData lists the restores of the plan that the run has found needless.
func printKeptData(b *sheet, p *recovery.Plan) {
	if p.Services == nil {
		return
	}
	var kept []remark
	for _, r := range p.Services.Restores {
		if r.Kept != "" {
			kept = append(kept, remarkOn(r.Service, r.Kept))
		}
	}
	b.remarks("Kept", kept)
}
