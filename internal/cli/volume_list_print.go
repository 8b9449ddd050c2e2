package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// listedBackup is a backup with all its copies.
type listedBackup struct {
	*volumes.Backup
	Timeline  string   `json:"timeline"`
	Stores    []string `json:"stores"`
	DamagedIn []string `json:"damaged_in,omitempty"`

	isStillFailing bool
	// coverage has the remedies. It is zero for a good backup, and away from the swarm.
	coverage inventory.Coverage
}

func mergeCopies(listing volume.Listing) []*listedBackup {
	list := []*listedBackup{}
	for _, b := range listing.Backups { // the copies of a backup follow each other
		if len(list) == 0 || list[len(list)-1].Name() != b.Name() {
			list = append(list, &listedBackup{Backup: b, Timeline: listing.TimelineOf(b)})
		}
		last := list[len(list)-1]
		last.isStillFailing = listing.IsStillFailing != nil && listing.IsStillFailing(b)
		if (len(b.Suspect) > 0 || b.Failing != nil) && listing.CoverageOf != nil {
			last.coverage = listing.CoverageOf(b)
		}
		last.Stores = append(last.Stores, b.Store.URL())
		if b.Damaged {
			last.DamagedIn = append(last.DamagedIn, b.Store.URL())
		}
	}
	return list
}

// issue returns what is wrong with this one backup, or zero.
func (b *listedBackup) issue() inventory.IssueKind {
	switch {
	case len(b.DamagedIn) > 0:
		return inventory.Damaged
	case len(b.Suspect) > 0:
		return inventory.Suspect
	case len(b.Omitted) > 0:
		return inventory.Omitted
	case b.Dump != "" && !b.DumpComplete:
		return inventory.UnverifiedDump
	case len(b.Unsafe) > 0:
		return inventory.LiveCopy
	case b.WasFailing(), b.isStillFailing:
		return inventory.FailingBefore
	}
	return 0
}

const goodBackup = "good"

func (b *listedBackup) state() string { return cmp.Or(b.issue().Word(), goodBackup) }

func (b *listedBackup) isImage() bool { return b.Subject().Kind == workload.ImageSubject }

// finding describes a backup that is not good.
func (b *listedBackup) finding(isNewest bool) serviceFinding {
	alone := inventory.Coverage{Service: b.Service, Hostname: b.Hostname, Requested: true, At: b.Started}
	known := b.coverage.Remedies
	if b.issue() == inventory.Suspect && known.Restore != nil {
		alone.Suspect = b.Suspect
		alone.Remedies = workload.DataRemedies{Restore: known.Restore, Remount: known.Remount}
	}
	if b.issue() == inventory.FailingBefore {
		alone.Remedies.Failing = known.Failing.Or(remedy.Say("%s", strings.TrimSuffix(b.FailingCaution(), ".")))
	}
	if found := alone.Findings(inventory.Due{}); len(found) > 0 {
		return serviceFindingOf(found[0])
	}
	which := "An earlier"
	if isNewest {
		which = "The newest"
	}
	state := b.state()
	if b.issue() == inventory.Suspect {
		state += ": " + strings.Join(b.Suspect, "; ")
	}
	return serviceFinding{
		service: b.Service, kind: which + b.state(),
		text:   fmt.Sprintf("%s backup of %s on %s is %s.", which, b.Subject().Describe(), b.Hostname, state),
		remedy: "For the cause and the remedy, on a manager, run `swarmdr status`.",
	}
}

// volumeListPage is the text of `volume list`. In list, the newest backup of each service and node comes first.
type volumeListPage struct {
	listingPage
	listing volume.Listing
	list    []*listedBackup
	verbose bool
}

func (p *volumeListPage) render() string {
	if len(p.list) == 0 {
		return "The stores have no backups of volumes.\n"
	}
	findings := p.verdict()
	shown := p.list
	if !p.isComplete {
		shown = p.overview(findings)
	}
	p.table(shown)
	if p.listing.Foreign > 0 {
		p.field("Timeline", terminal.Warning, fmt.Sprintf("This swarm has the timeline %s. It neither uses nor expires the %s that another copy of it has made. "+
			"If its managers were reset to a VM snapshot, restore the newer data with --timeline %[1]s.",
			p.listing.Timeline, words.Count(p.listing.Foreign, "backup", "backups")))
	}
	p.unused()
	p.totals()
	if len(shown) < len(p.list) {
		p.field("More", terminal.Plain, "Name a service to list all its backups, or add --verbose for all services and images.")
	}
	return p.String()
}

// verdict judges the backups that the swarm uses. It never prints "ok", because it knows neither the schedule nor the
// data that has no backup.
func (p *volumeListPage) verdict() (findings []serviceFinding) {
	type series struct{ service, nodeID string }
	isUnused := map[series]bool{}
	for _, s := range p.listing.Unused {
		isUnused[series{s.Service, s.NodeID}] = true
	}
	newest := map[series]*listedBackup{}
	var ages []time.Duration
	quality := "all good, and "
	for _, b := range p.list {
		key := series{b.Service, b.NodeID}
		switch {
		case isUnused[key], p.listing.Foreign > 0 && !p.listing.IsOwn(b.Backup):
		case newest[key] == nil:
			newest[key] = b
			switch {
			case b.issue() == inventory.FailingBefore && !b.isStillFailing:
				quality = ""
				ages = append(ages, time.Since(b.Started))
			case b.state() != goodBackup:
				findings = append(findings, b.finding(true))
			case !b.isImage():
				ages = append(ages, time.Since(b.Started))
			}
		case len(b.DamagedIn) > 0 && len(newest[key].DamagedIn) == 0:
			findings = append(findings, b.finding(false))
		}
	}
	switch {
	case len(findings) > 0:
		p.findings(findings)
	case len(ages) == 0:
		p.WriteString(p.screen.Paragraph("None of these backups has a volume that the swarm uses.") + "\n")
	default:
		text := "The newest backups are " + quality + "at most " + units.DescribeAge(slices.Max(ages)) + " old."
		p.WriteString(p.screen.Paragraph(text) + "\n")
	}
	return findings
}

// overview selects the newest backup of each service on each node, and also the last good one.
func (p *volumeListPage) overview(findings []serviceFinding) (shown []*listedBackup) {
	hasFinding := map[string]bool{}
	for _, f := range findings {
		hasFinding[f.service] = true
	}
	hasTimelines := p.hasTimelines()
	type series struct{ service, nodeID, timeline string }
	states := map[series]string{}
	for _, b := range p.list {
		key := series{service: b.Service, nodeID: b.NodeID}
		if hasTimelines {
			key.timeline = b.Timeline
		}
		isLastGood := states[key] != goodBackup && b.state() == goodBackup
		if !b.isImage() && (states[key] == "" || isLastGood) {
			states[key] = b.state()
			shown = append(shown, b)
		}
	}
	if len(states) <= maxListed {
		return shown
	}
	shown = slices.DeleteFunc(shown, func(b *listedBackup) bool { return !hasFinding[b.Service] })
	return shown[:min(len(shown), maxListed)]
}

func (p *volumeListPage) hasTimelines() bool {
	return p.listing.Foreign > 0 || volumes.HasForks(p.listing.Backups)
}

func (p *volumeListPage) table(shown []*listedBackup) {
	if len(shown) == 0 {
		return
	}
	hasTimelines := p.hasTimelines()
	header := []string{"SERVICE", "NODE", "FINISHED", "AGE", "METHOD", "SIZE", "STATE"}
	if hasTimelines {
		header = append(header, "TIMELINE")
	}
	if p.verbose {
		header = append(header, "STORES", "MOUNTS")
	}
	var data, images [][]string
	for _, b := range shown {
		row := []string{b.Service, b.Hostname, b.DescribeTime(), units.Age(time.Since(b.Started)), b.DescribeMethod(), units.Size(b.Bytes), b.state()}
		if hasTimelines {
			row = append(row, b.Timeline)
		}
		if p.verbose {
			row = append(row, strings.Join(b.Stores, ", "), b.Mounts())
		}
		if b.isImage() {
			images = append(images, row)
		} else {
			data = append(data, row)
		}
	}
	p.WriteString(p.screen.Table(slices.Concat([][]string{header}, data, images)) + "\n")
}

func (p *volumeListPage) unused() {
	if len(p.listing.Unused) == 0 {
		return
	}
	var reasons []string
	names := map[string][]string{}
	for _, s := range p.listing.Unused {
		if names[s.Reason] == nil {
			reasons = append(reasons, s.Reason)
		}
		names[s.Reason] = append(names[s.Reason], s.Service+" on "+s.Hostname)
	}
	limit := maxListed
	if p.isComplete {
		limit = len(p.listing.Unused)
	}
	for _, reason := range reasons {
		p.field("Unused", terminal.Plain, words.ListSome(names[reason], limit)+": "+reason+".")
	}
	p.field("", terminal.Plain, "These backups are kept until you run `swarmdr volume remove`.")
}

func (p *volumeListPage) totals() {
	services := map[string]bool{}
	images := 0
	var stores []string
	for _, b := range p.list {
		if b.isImage() {
			images++
		} else {
			services[b.Service] = true
		}
		stores = append(stores, b.Stores...)
	}
	text := words.Count(len(p.list)-images, "backup", "backups") + " of " + words.Count(len(services), "service", "services")
	if images > 0 {
		text += " and " + words.Count(images, "backup of an image", "backups of images")
	}
	slices.Sort(stores)
	p.field("Stored", terminal.Plain, text+", in "+words.List(slices.Compact(stores)))
}
