package cli

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/restore"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// planReport is the JSON output of `recover plan`.
type planReport struct {
	*recovery.Plan
	Volumes []volumerestore.Forecast `json:"volumes,omitempty"`
	AtRisk  []inventory.Verdict      `json:"at_risk,omitempty"`
	// Restarts names the services with tasks on the old managers that the run stops or rejoins.
	Restarts []string `json:"restarts,omitempty"`
	// Lacking is the newest write of another manager that a store has, and that the result would lack.
	Lacking *restore.StoredWrite `json:"lacking_write,omitempty"`
}

// planScreen is a plan for the operator to confirm.
type planScreen struct {
	planReport
	// at is zero for the newest backups.
	at time.Time
	// newest is the newest write of another manager in the stores, or nil.
	newest *restore.StoredWrite
	// flags are added to the printed commands.
	flags string
	// question is the text of formatQuestion, if nodes lack a host.
	question string
	// offersRun means that a prompt takes the place of the command that runs the plan.
	offersRun bool
	// rehearsal is nil without --no-setup.
	rehearsal *rehearsalWarning
}

// print ends with the consequences and the command, because a terminal shows the end.
func (v planScreen) print(s *terminal.Streams) error {
	b := newSheet(s)
	p := v.Plan
	b.paragraph(summarizeProblem(p, v.newest) + " Nothing was changed yet.")
	if b.verbose {
		printPlanEvidence(b, p)
	}
	b.gap()
	if len(p.Mapping) > 1 || (len(p.Mapping) == 1 && v.question == "") {
		v.printHosts(b)
	}
	if p.Token != "" && !v.offersRun {
		b.WriteString(v.question)
		b.gap()
	}
	printSource(b, p)
	printSteps(b, p)
	printLater(b, p)
	v.printServices(b)
	printWarnings(b, p)
	b.gap()
	if err := printRewind(b, p.Evidence.Rewind); err != nil {
		return err
	}
	b.field("Restarts", v.summarizeRestarts(b)...)
	b.styled("You lose", terminal.Warning, v.summarizeLoss(b)...)
	b.styled("Keep off", terminal.Warning, summarizeFences(p)...)
	v.printRehearsal(b)
	if len(p.Unfenced()) > 0 {
		v.printUnfenced(b)
	} else if !v.offersRun {
		b.gap()
		b.WriteString(formatRunCommand(p, v.flags))
	}
	_, err := io.WriteString(s.Out, b.String())
	return err
}

// printHosts writes a row for each host that takes the place of a node.
func (v planScreen) printHosts(b *sheet) {
	rows := [][4]string{{"NODE", "ROLE", "HOST", "DATA FROM BACKUPS"}}
	for _, h := range v.Mapping {
		where := cmp.Or(h.Host, "this host")
		if h.Hostname != "" && h.Hostname != h.Name {
			where += ", named " + h.Hostname
		}
		role := "manager"
		if h.Shares != nil {
			role = "removed"
			where = h.Shares.String() + " takes its services"
		} else if h.Worker || v.JoinsAsWorker(h) {
			role = "worker"
		}
		rows = append(rows, [4]string{cmp.Or(h.Name, "(new)"), role, where, v.describeRestores(h)})
	}
	b.table(rows)
	b.gap()
}

// printSource names the snapshot to recover from, or the faults of the broken managers.
func printSource(b *sheet, p *recovery.Plan) {
	for _, broken := range p.Broken {
		b.fieldf("Cause", "%s: %s", broken.Hostname, broken.Why)
	}
	f := p.Evidence.Snapshot
	if f == nil {
		return
	}
	text := units.Time(f.Created)
	if f.Store != "" {
		text += ", in " + f.Store
	}
	if f.Timeline != "" && f.Timeline != snapshot.InitialTimeline {
		text += ", timeline " + f.Timeline
	}
	if f.Replayed != nil && f.Replayed.Deltas > 0 {
		text += ", with the changes of the shipped log"
	}
	b.fieldf("Snapshot", "%s (%s)", text, words.Count(p.Evidence.Contents.Objects["service"], "service", "services"))
}

func printSteps(b *sheet, p *recovery.Plan) {
	if b.verbose {
		b.fieldf("Method", "%s: %s", planLabel(p), p.Why)
		b.field("Steps", summarizeAction(p))
	} else {
		b.fieldf("Steps", "%s Add --verbose for all %d steps and full lists.", summarizeAction(p), len(p.Steps))
	}
	for i, step := range p.Steps {
		if b.verbose {
			b.fieldf("Steps", "%d. %s", i+1, step.Text)
		} else if isNotable(p, step) {
			b.field("Steps", "- "+step.Text)
		}
	}
	if b.verbose && hasQuorum(p) {
		b.field("Steps", "The run counts the voters again before each step, and stops if the quorum is at risk.")
	}
}

// isNotable reports whether a step has an effect that the summary does not show.
func isNotable(p *recovery.Plan, step recovery.Step) bool {
	e := &p.Evidence
	switch step.Kind {
	case recovery.StepHold, recovery.StepAside, recovery.StepPromote, recovery.StepSettle, recovery.StepFailover, recovery.StepRebalance:
		return true
	case recovery.StepDemote, recovery.StepRemoveNode:
		return !slices.ContainsFunc(p.Broken, func(b recovery.Broken) bool { return b.NodeID == step.Target }) && !e.Replaces(step.Target)
	case recovery.StepLeave:
		return !slices.ContainsFunc(e.Managers, func(m recovery.Manager) bool {
			return m.Name == step.Target && m.Status.State == recovery.StateInactive
		})
	case recovery.StepPrepare:
		return e.Torn || e.Damage != nil || e.Certificate.State == recovery.Expired
	}
	return false
}

// printLater lists what the run leaves to the operator.
func printLater(b *sheet, p *recovery.Plan) {
	e := &p.Evidence
	redirected := printRedirected(b, p)
	var newHosts, expired []string
	for _, h := range e.HostSettings {
		if mapped, _ := p.HostOf(h.NodeID); !mapped.IsHere() {
			newHosts = append(newHosts, mapped.Name)
		}
	}
	if e.Serving == nil && len(p.NewAddresses()) > 0 {
		b.fieldf("Later", "The address changes from %s to %s. Update your DNS names and load balancers.", e.Contents.Address, p.Address)
	} else if len(newHosts) > 0 {
		b.fieldf("Later", "Update the DNS names and load balancers for %s, unless the address stays.", b.list(newHosts))
	}
	printWorkers(b, "Later", p, redirected)
	printPromotions(b, "Later", p)
	for _, n := range e.ExpiredNodes {
		if !n.Manager {
			expired = append(expired, n.Hostname)
		}
	}
	if len(expired) > 0 {
		b.fieldf("Later", "According to the log, these workers have expired certificates too: %s. Each of them must leave the swarm and rejoin.", words.List(expired))
	}
	if e.Snapshot != nil && e.Contents.Autolock {
		b.field("Later", "The swarm will use the snapshot's unlock key, and not any later key.")
	}
	printConstraints(b, p)
}

// printRedirected names the workers that still run, and returns the node IDs of those that the run redirects.
func printRedirected(b *sheet, p *recovery.Plan) (ids []string) {
	for _, w := range p.Evidence.RunningWorkers {
		text := w.Hostname + " still runs, and keeps its node ID and its data."
		if len(p.NewAddresses()) > 0 && strings.HasPrefix(w.Host, "ssh://") {
			text += " The run redirects it."
			ids = append(ids, w.NodeID)
		}
		b.field("Workers", text)
	}
	return ids
}

// printWorkers explains how workers find managers that have moved. If the addresses are
// unchanged, workers reconnect by themselves.
func printWorkers(b *sheet, label string, p *recovery.Plan, redirected []string) {
	var names []string
	for _, w := range p.Evidence.Workers {
		if !p.Evidence.Replaces(w.NodeID) && !slices.Contains(redirected, w.NodeID) {
			names = append(names, w.Hostname)
		}
	}
	if len(p.NewAddresses()) > 0 && len(names) > 0 {
		b.fieldf(label, "Workers know only the old addresses. Copy the swarmdr binary to %s, and run this there:", words.List(names))
		b.command(workerCommand(p))
	}
}

// printPromotions explains how the swarm gets the managers that could not join.
func printPromotions(b *sheet, label string, p *recovery.Plan) {
	names := p.PromoteLater()
	if len(names) == 0 {
		return
	}
	b.fieldf(label, "Upgrade Docker Engine to 29.5.0 or later on each manager and on %s. Then promote one node at a time, and run `swarmdr setup` on it:", words.List(names))
	for _, name := range names {
		b.command("docker node promote " + shellQuote(name))
	}
}

func workerCommand(p *recovery.Plan) string {
	return "swarmdr recover worker --managers " + strings.Join(p.NewAddresses(), ",")
}

func printWarnings(b *sheet, p *recovery.Plan) {
	var all []remark
	for _, w := range slices.Concat(p.WarningsWithSubjects(), warningsOfEvidence(p)) {
		host := slices.IndexFunc(p.Mapping, func(h recovery.MappedHost) bool { return cmp.Or(h.Host, "this host") == w.Host })
		switch {
		case w.Service != "":
			all = append(all, remarkOn(w.Service, w.Text))
		case host >= 0:
			all = append(all, remark{w.String(), "For each of the hosts ", p.Mapping[host].String(), ": " + w.Text})
		default:
			all = append(all, remark{text: w.String()})
		}
	}
	b.remarks("Warning", all)
}

// warningsOfEvidence returns the risks that are not among Plan.Warnings.
func warningsOfEvidence(p *recovery.Plan) (all workload.Warnings) {
	e := &p.Evidence
	warn := func(host, text string) { all = append(all, workload.Warning{Host: host, Text: text}) }
	if p.JoinFault != "" {
		warn("", "No host joins as a manager, because that could break the quorum. "+p.JoinFault+". If your build has the fix, add --patched-engine.")
		warn("", "If a service needs the manager role and has its data on a host that joins as a worker, it stays down until you promote that host.")
	}
	for _, m := range e.Managers {
		if m.HostKeyChanged {
			warn(m.Host, m.Error)
		} else if m.Error != "" {
			warn(m.Host, "dockerd does not answer.")
		}
		if m.LogError != "" {
			warn(m.Host, "cannot read its log: "+m.LogError)
		}
	}
	if f := e.Snapshot; f != nil && f.LocalError != "" {
		warn("", e.Dir+" has an unreadable log: "+f.LocalError)
	}
	var kept []string
	for _, id := range p.Identities {
		if id.Keeps {
			kept = append(kept, id.Name)
		}
	}
	if len(kept) > 0 {
		warn("", "The old certificates of "+words.List(kept)+" stay valid. If a disk was stolen, add --new-id NAME.")
	}
	return all
}

// printUnfenced explains how a plan gets its token.
func (v planScreen) printUnfenced(b *sheet) {
	names := slices.Sorted(slices.Values(v.Unfenced()))
	b.gap()
	b.paragraph("This plan cannot run yet, because " + words.List(names) + " may still be running.")
	switch {
	case v.Evidence.OldHost() != nil:
		b.fieldf("To do", "If the old host still exists, log in to it and run `swarmdr recover retire --new-addr %s`.", v.Address)
		b.field("To do", "Then confirm that no other copy of this manager can start:")
	case v.question != "":
		b.fieldf("To do", "Switch off or isolate the old %s. Then name the new hosts with the last command.", words.List(names))
		b.field("Or", "To go on without new hosts and without their data, confirm that the old ones are off:")
	default:
		b.fieldf("To do", "Switch off or isolate the old %s, unless you can start the swarmdr agent there, which stops dockerd for you. Confirm that with:", words.List(names))
	}
	b.command("swarmdr recover plan" + v.flags + " --fenced " + shellQuote(strings.Join(names, ",")))
	if v.question != "" {
		b.gap()
		b.WriteString(v.question)
	}
}

func formatRunCommand(p *recovery.Plan, flags string) string {
	return "To run this plan:\n" + terminal.Command(0, runCommand(p, flags))
}

// runCommand returns the command that runs a plan with a token.
func runCommand(p *recovery.Plan, flags string) string {
	return "swarmdr recover run --confirm " + p.Token + flags
}

func printRewind(b *sheet, r *recovery.Rewind) error {
	if r == nil {
		return nil
	}
	b.fieldf("Rewind", "to index %d, %s before the end of the log", r.Index, words.Count(int(r.Last-r.Index), "entry", "entries"))
	if r.Note != "" {
		b.field("Rewind", r.Note)
	}
	b.field("Rewind", "restored (removed since): "+countByKind(r.Back))
	b.gap()
	return printChanges(b, r.Changes)
}

func countByKind(objects []recovery.ObjectRef) string {
	counts := map[string]int{}
	for _, o := range objects {
		counts[string(o.Kind)]++
	}
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, words.Count(counts[kind], kind, kind+"s"))
	}
	if len(parts) == 0 {
		return "nothing"
	}
	return strings.Join(parts, ", ")
}

// planLabel names a plan by its method, or by its situation if it has none.
func planLabel(p *recovery.Plan) string {
	if p.Method == recovery.Auto {
		return string(p.Situation)
	}
	return string(p.Method)
}
