package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func hasQuorum(p *recovery.Plan) bool {
	return p.Situation == recovery.ManagerBroken || p.Situation == recovery.StaleNodes
}

// describeReplaced calls only the nodes lost that do not answer.
func describeReplaced(e *recovery.Evidence, d reach.Diagnosis) string {
	var lost, running []string
	for _, w := range e.NewWorkers {
		if d.Node(w.NodeID).Runs() {
			running = append(running, w.Hostname)
		} else {
			lost = append(lost, w.Hostname)
		}
	}

	text := "The swarm has a quorum."
	if len(lost) > 0 {
		text = "The swarm has a quorum, but has lost " + words.List(lost) + "."
	}
	if len(running) > 0 {
		text += " You asked to replace " + words.List(running) + ", which still " + words.Plural(len(running), "runs", "run") + "."
	}
	return text
}

// summarizeProblem takes the newest write of another manager in the stores, or nil.
func summarizeProblem(p *recovery.Plan, newest *restore.StoredWrite) string {
	e := &p.Evidence
	d := e.Diagnose(reach.Store{})
	switch {
	case p.Situation == recovery.ManagerBroken:
		return fmt.Sprintf("The swarm has a quorum, but %s must rejoin it.", words.List(brokenNames(p)))
	case p.Situation == recovery.StaleNodes && len(e.NewWorkers) > 0:
		return describeReplaced(e, d)
	case p.Situation == recovery.StaleNodes && len(p.Identities) > 0:
		return describeRejoined(p.Identities)
	case p.Situation == recovery.StaleNodes:
		return "The swarm has a quorum, but its list of nodes needs a repair."
	case e.Rewind != nil:
		return "You asked to return the swarm to an earlier state."
	case e.AddressChanged() && len(unreachablePeers(e)) > 0:
		text := fmt.Sprintf("%s has a new address, and cannot reach %s at the old ones.", e.Hostname, words.List(unreachablePeers(e)))
		if d.MayBeCutOff() {
			text += " Check there first whether they have a quorum."
		}
		return text
	case e.Snapshot != nil && e.HasSurvivor() && d.MayBeCutOff():
		return describeIsolation(e, newest) + " The backups are newer than the log of " + e.Hostname + "."
	case e.HasSurvivor() && d.MayBeCutOff():
		return describeIsolation(e, newest)
	case e.Snapshot != nil && e.HasSurvivor():
		return fmt.Sprintf("The swarm has no quorum, and the backups are newer than the log of %s.", e.Hostname)
	case e.Snapshot != nil:
		return describeNewHost(e, d, newest)
	case len(e.Peers) == 0 && len(p.NewAddresses()) > 0:
		return fmt.Sprintf("The only manager, %s, needs a new address.", e.Hostname)
	case len(e.Peers) == 0:
		return fmt.Sprintf("The only manager, %s, needs a recovery.", e.Hostname)
	}
	unreachable := unreachablePeers(e)
	if len(unreachable) == 0 {
		return "The swarm has lost its quorum."
	}
	return fmt.Sprintf("The swarm has lost its quorum. %s %s unreachable.", words.List(unreachable), words.Plural(len(unreachable), "is", "are"))
}

func unreachablePeers(e *recovery.Evidence) (unreachable []string) {
	for _, peer := range e.Peers {
		if !peer.Alive {
			unreachable = append(unreachable, cmp.Or(peer.Hostname, peer.Addr))
		}
	}
	slices.Sort(unreachable)
	return unreachable
}

func describeIsolation(e *recovery.Evidence, newest *restore.StoredWrite) string {
	text := e.Hostname + " cannot reach " + words.List(unreachablePeers(e)) + ". "
	if newest == nil {
		return text + "Check there first whether they have a quorum."
	}
	return text + "Their newest write in the store shows a quorum at " + timeAndAge(newest.Written) + ". Check there first whether they still have one."
}

// describeNewHost does not call the old managers lost, because a new host may be in another network.
func describeNewHost(e *recovery.Evidence, d reach.Diagnosis, newest *restore.StoredWrite) string {
	silent := d.Voters(func(n reach.Node) bool {
		isThisHost := e.Snapshot.Here && n.ID == e.Contents.NodeID
		return n.State() == reach.Silent && !isThisHost
	})
	if len(silent) == 0 {
		return "The swarm has no usable manager."
	}
	written := e.Snapshot.Created
	if newest != nil && newest.Written.After(written) {
		written = newest.Written
	}
	return "This host cannot reach " + words.List(reach.Names(silent)) + ". The swarm last wrote to the store at " + timeAndAge(written) + "."
}

func describeRejoined(old []recovery.Identity) string {
	var names []string
	for _, id := range old {
		names = appendOnce(names, id.Name)
	}
	return fmt.Sprintf("The swarm has a quorum. %s %s joined again, and the old %s still in the list of nodes.",
		words.List(names), words.Plural(len(names), "has", "have"), words.Plural(len(old), "entry is", "entries are"))
}

func brokenNames(p *recovery.Plan) (names []string) {
	for _, broken := range p.Broken {
		names = append(names, broken.Hostname)
	}
	return names
}

func summarizeAction(p *recovery.Plan) string {
	e := &p.Evidence
	var parts []string
	add := func(verb string, names []string) {
		if len(names) > 0 {
			parts = append(parts, verb+" "+words.List(names))
		}
	}
	switch {
	case hasQuorum(p):
		parts = []string{"Keep the swarm running"}
		add("rejoin", brokenNames(p))
		if len(p.Broken)+len(e.NewWorkers) == 0 {
			parts = append(parts, "repair the node list")
		}
	case e.Rewind != nil:
		parts = []string{"Rewind the log of " + e.Hostname}
	case e.Snapshot != nil:
		parts = []string{"Restore the snapshot on this host as " + e.Hostname}
	default:
		parts = []string{"Restart the swarm from the log of " + e.Hostname}
	}
	if !hasQuorum(p) {
		var removed, joined []string
		for _, peer := range e.Peers {
			if _, hasHost := p.HostOf(peer.NodeID); !hasHost && !peer.Alive {
				removed = append(removed, cmp.Or(peer.Hostname, peer.Addr))
			}
		}
		for _, m := range e.Managers {
			joined = append(joined, m.Name)
		}
		slices.Sort(removed)
		add("remove", removed)
		add("join", joined)
	}
	var rejoined, replaced, withoutHost []string
	for _, w := range e.NewWorkers {
		switch {
		case w.Shares != nil:
			withoutHost = append(withoutHost, w.Hostname)
		case w.Status.State == recovery.StateLocked, w.Status.State == recovery.StateError:
			rejoined = append(rejoined, w.Hostname)
		default:
			replaced = append(replaced, w.Hostname)
		}
	}
	add("rejoin as a worker", rejoined)
	add("replace", replaced)
	if len(withoutHost) > 0 {
		add("remove", withoutHost)
		parts = append(parts, "move "+words.Plural(len(withoutHost), "its", "their")+" services")
	}
	if p.Services != nil && (len(p.Services.Restores) > 0 || p.Services.Shares.HasLoss()) {
		parts = append(parts, "restore the data")
	}
	if hasStep(p, recovery.StepSetUp) { // --no-setup alone does not make a rehearsal safe, and only a plan warns of that
		parts = append(parts, "resume the backups (before a rehearsal, read `swarmdr runbook rehearsal`)")
	}
	if last := len(parts) - 1; last > 0 {
		parts[last] = "and " + parts[last]
	}
	return strings.Join(parts, ", ") + "."
}

func hasStep(p *recovery.Plan, kind recovery.StepKind) bool {
	return slices.ContainsFunc(p.Steps, func(s recovery.Step) bool { return s.Kind == kind })
}

func (v planScreen) summarizeRestarts(b *sheet) []string {
	var parts, others []string
	for _, h := range restore.InterruptedHosts(v.Plan) {
		if h.IsHere() {
			parts = append(parts, "dockerd and all containers on "+h.String())
		} else {
			others = append(others, h.String())
		}
	}
	if len(others) > 0 {
		parts = append(parts, "the tasks on "+words.List(others))
	}
	if len(parts) == 0 {
		return nil
	}
	text := strings.Join(parts, ", and ")
	if len(v.Restarts) > 0 {
		text += ", including " + b.list(v.Restarts)
	}
	return []string{text + "."}
}

// summarizeLoss returns one entry for each cause of a loss.
func (v planScreen) summarizeLoss(b *sheet) []string {
	lines := append(v.summarizeDataLoss(b), summarizeLogLoss(v.Plan)...)
	if w := v.Lacking; w != nil {
		lines = append(lines, "Changes to the swarm that "+w.Manager+" has stored, the newest from "+timeAndAge(w.Written)+".")
	}
	switch {
	case len(lines) > 0:
		return lines
	case hasQuorum(v.Plan):
		return []string{"No loss is known. The swarm keeps its services, secrets, configs and networks."}
	}
	return []string{"No loss is known. The log of " + v.Evidence.Hostname + " is kept."}
}

func timeAndAge(at time.Time) string {
	return fmt.Sprintf("%s (%s ago)", units.Time(at), age(at))
}

func describeSnapshotLoss(p *recovery.Plan) string {
	s := p.Evidence.Snapshot
	end := timeAndAge(s.Created)
	if r := s.Replayed; r != nil && r.Time.IsZero() {
		end = fmt.Sprintf("index %d", r.Index)
	} else if r != nil {
		end = timeAndAge(r.Time)
	}
	if n := p.KnownLost(); n > 0 {
		end += ": at least " + words.Count(n, "log entry", "log entries")
	}
	return "Changes to the swarm after " + end + "."
}

func summarizeLogLoss(p *recovery.Plan) (lines []string) {
	e := &p.Evidence
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	rejoinsHere := slices.ContainsFunc(p.Broken, func(b recovery.Broken) bool { return b.Here })
	switch {
	case rejoinsHere && e.DirError == "" && len(e.Peers) == 0:
		return []string{"Any changes to the swarm that " + e.Hostname + " has made as the only manager, as after --force-new-cluster."}
	case hasQuorum(p):
		return nil
	case e.Rewind != nil:
		add("All changes to the swarm after index %d. That removes %s, and reverts %s.", e.Rewind.Index, countByKind(e.Rewind.Lost), countByKind(e.Rewind.Reverted))
		return lines
	case e.Snapshot != nil:
		lines = append(lines, describeSnapshotLoss(p))
	}
	if e.Damage != nil {
		add("At least %s after the damage in the log of %s.", words.Count(e.Damage.Lost, "entry", "entries"), e.Hostname)
	}
	if p.DiscardTail {
		for _, t := range e.Tail {
			add("Because of --discard-tail: %s.", t.What)
		}
	}
	newer, unknown := restore.DiscardedLogs(p)
	if len(newer) > 0 {
		add("The newer changes to the swarm on %s.", words.List(newer))
	}
	if len(unknown) > 0 {
		survivor := e.Hostname
		if i := slices.Index(unknown, survivor); i >= 0 { // this host has a copy of that manager's disk
			unknown[i] = "the old " + survivor
			survivor = "this host"
		}
		add("Any changes to the swarm that reached %s but not %s.", strings.Join(unknown, " or "), survivor)
	}
	return lines
}

// summarizeFences names the old managers that must not return with their logs.
func summarizeFences(p *recovery.Plan) (lines []string) {
	e := &p.Evidence
	names := append(p.OnTrust(), p.Unfenced()...)
	var held, late []string
	for _, f := range p.Held() {
		held = append(held, f.Name)
	}
	for _, m := range e.Managers {
		if m.Error != "" && slices.Contains(names, m.Name) {
			late = append(late, m.Name)
		}
	}
	names = slices.Compact(slices.Sorted(slices.Values(append(names, held...))))
	if len(names) > 0 {
		exception := ""
		if len(p.Fences) == 0 { // this host has the address of the only manager
			exception = ", unless this is the same machine"
		}
		lines = append(lines, "The old "+words.List(names)+" must be stopped, and stay so"+exception+". If an old host returns, its agent keeps it locked and raises an alarm. "+
			"Without autolock, its containers start, and a second swarm can form (split brain). See `swarmdr runbook old-hosts-back`.")
	}
	if len(late) > 0 {
		lines = append(lines, "Start dockerd on each host that you have named for "+words.List(late)+" when the run waits for it, even if that is the old host.")
	}
	if len(held) > 0 {
		lines = append(lines, "On "+words.List(held)+", the agent keeps dockerd stopped until you use `swarmdr recover unfence` there.")
	}
	if slices.ContainsFunc(p.Fences, func(f recovery.Fence) bool { return f.NodeID == e.Contents.NodeID }) {
		lines = append(lines, "This host gets the node ID of "+e.Hostname+". Never start another host with that swarm directory.")
	}
	if old := e.OldHost(); old != nil && len(p.Fences) > 0 {
		lines = append(lines, "The old address is "+old.Addr+". "+describeOldHost(old))
	}
	for _, id := range p.Identities {
		if hasQuorum(p) && id.Keeps && !id.IsOldNode {
			lines = append(lines, "Switch off the old "+id.Name+" first, if it is another machine. The new one gets its node ID.")
		}
	}
	return lines
}

// describeOldHost reports the probe of the only manager's old address.
func describeOldHost(old *recovery.Peer) string {
	switch {
	case old.Agent != nil:
		return "Its agent " + describeAgent(old.Agent) + "."
	case old.Answer != nil:
		return "A manager of another swarm answers there, " + old.Answer.ClusterID + "."
	}
	return "Nothing answers there. A manager that is locked, stopped or behind a firewall does not answer either."
}
