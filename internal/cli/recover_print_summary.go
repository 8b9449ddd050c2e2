package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// printPlanSummary writes the first lines of a plan: what is wrong, what the run does, what is
// lost, and the command to run.
func printPlanSummary(b *strings.Builder, p *recovery.Plan, data dataPlan, flags string) {
	line := func(key string, texts ...string) {
		for _, text := range texts {
			fmt.Fprintf(b, "  %-9s %s\n", key, sanitize.Text(text))
			key = ""
		}
	}
	b.WriteString("SUMMARY\n")
	line("problem", summarizeProblem(p))
	line("action", summarizeAction(p))
	line("hosts", summarizeMapping(p)...)
	line("data loss", append(summarizeLoss(p), data.summarizeLoss(p)...)...)
	if p.Services != nil {
		line("conflict", p.Services.Sharing.Conflicts...)
		line("reminder", hostReminders(p)...)
	}
	if names := p.OnTrust(); len(names) > 0 {
		line("on trust", fmt.Sprintf("swarmdr has not examined the old %s, which must stay off. Old managers that run "+
			"can form a second swarm (split brain), whose writes never reach this one.", words.List(names)))
	}
	if n := len(p.Warnings); n > 0 {
		line("caution", fmt.Sprintf("Read the %s marked with ! below first.", words.Count(n, "note", "notes")))
	}
	for _, m := range p.Evidence.Managers {
		if m.Error != "" && p.Evidence.Snapshot != nil {
			line("no answer", fmt.Sprintf("dockerd does not answer at %s, the host for %s.", m.Host, m.Name))
		}
	}
	if names := p.Unfenced(); len(names) > 0 && p.Evidence.Snapshot != nil && len(p.Evidence.Managers) == 0 {
		line("next", "Name the new hosts with the command at the end. To go on without them, add --fenced "+fencedNames(p))
	} else if len(names) > 0 {
		line("next", fmt.Sprintf("Make sure that the old %s cannot return. Then plan again with --fenced %s", words.List(names), fencedNames(p)))
		if p.Situation == recovery.QuorumLost && len(p.Mapping) == 1 && len(p.Fenced)+len(p.NewAddresses()) == 0 {
			line("", "To replace the lost nodes and restore their data too, use the command at the end instead.")
		}
	} else {
		line("command", runCommand(p, flags))
	}
	b.WriteString("\n")
}

// summarizeMapping returns a line for each host that takes the place of a node.
func summarizeMapping(p *recovery.Plan) (lines []string) {
	for _, h := range p.Mapping {
		where := cmp.Or(h.Host, "this host")
		if h.Shares != nil && h.Shares.Name == "" {
			where = "this host"
		}
		if h.Hostname != "" && h.Hostname != h.Name {
			where += ", named " + h.Hostname
		}
		lines = append(lines, cmp.Or(h.Name, "(no old node)")+" -> "+where)
	}
	return lines
}

func lostWorkers(p *recovery.Plan) (names []string) {
	for _, w := range p.Evidence.NewWorkers {
		names = append(names, w.Hostname)
	}
	return names
}

// runCommand returns the command that runs a plan with a token.
func runCommand(p *recovery.Plan, flags string) string {
	if r := p.Evidence.Rewind; r != nil {
		flags = fmt.Sprintf(" --rewind-to %d%s", r.Index, flags)
	}
	return "swarmdr recover run --confirm " + p.Token + flags
}

// fencedNames returns the value for --fenced that gives the plan a token.
func fencedNames(p *recovery.Plan) string {
	names := p.Unfenced()
	for _, f := range p.Fences {
		if slices.Contains(p.Fenced, f.NodeID) {
			names = append(names, f.Name)
		}
	}
	return strings.Join(names, ",")
}

func summarizeProblem(p *recovery.Plan) string {
	e := &p.Evidence
	switch {
	case p.Situation == recovery.ManagerBroken:
		return fmt.Sprintf("The swarm has a quorum, but %s must rejoin it.", words.List(brokenNames(p)))
	case p.Situation == recovery.StaleNodes && len(e.NewWorkers) > 0:
		return fmt.Sprintf("The swarm has a quorum, but has lost %s.", words.List(lostWorkers(p)))
	case p.Situation == recovery.StaleNodes:
		return "The swarm has a quorum, but its list of nodes needs a repair."
	case e.Rewind != nil:
		return "You asked to return the swarm to an earlier state."
	case e.Snapshot != nil && e.HasSurvivor():
		return fmt.Sprintf("The swarm has no quorum, and the backups are newer than the log of %s.", e.Hostname)
	case e.Snapshot != nil:
		return "The swarm has no usable manager."
	case len(e.Peers) == 0 && len(p.NewAddresses()) > 0:
		return fmt.Sprintf("The only manager, %s, needs a new address.", e.Hostname)
	case len(e.Peers) == 0:
		return fmt.Sprintf("The only manager, %s, needs a recovery.", e.Hostname)
	}
	var unreachable []string
	for _, peer := range e.Peers {
		if !peer.Alive {
			unreachable = append(unreachable, cmp.Or(peer.Hostname, peer.Addr))
		}
	}
	if len(unreachable) == 0 {
		return "The swarm has lost its quorum."
	}
	slices.Sort(unreachable)
	return fmt.Sprintf("The swarm has lost its quorum. %s %s unreachable.", words.List(unreachable), words.Plural(len(unreachable), "is", "are"))
}

func brokenNames(p *recovery.Plan) (names []string) {
	for _, broken := range p.Broken {
		names = append(names, broken.Hostname)
	}
	return names
}

func summarizeAction(p *recovery.Plan) string {
	e := &p.Evidence
	text := fmt.Sprintf("Restart the swarm from the log of %s", e.Hostname)
	switch {
	case p.Situation == recovery.ManagerBroken:
		return fmt.Sprintf("Remove and rejoin %s. The other managers keep running.", words.List(brokenNames(p)))
	case p.Situation == recovery.StaleNodes && len(e.NewWorkers) > 0:
		return fmt.Sprintf("Replace %s. The swarm keeps running.", words.List(lostWorkers(p)))
	case p.Situation == recovery.StaleNodes:
		return "The steps below repair the node list. The swarm keeps running."
	case e.Rewind != nil:
		text = fmt.Sprintf("Rewind the log of %s to index %d", e.Hostname, e.Rewind.Index)
	case e.Snapshot != nil:
		text = fmt.Sprintf("Restore the snapshot on this host as %s", e.Hostname)
	}
	if len(p.NewAddresses()) > 0 {
		text += ", at the new address " + p.Address
	}
	var names []string
	for _, m := range e.Managers {
		names = append(names, m.Name)
	}
	if len(names) > 0 {
		text += ", then rejoin " + words.List(names)
	}
	if len(e.NewWorkers) > 0 {
		text += ", and replace " + words.List(lostWorkers(p))
	}
	return text + "."
}

// summarizeLoss returns one sentence for each cause of a loss.
func summarizeLoss(p *recovery.Plan) (lines []string) {
	e := &p.Evidence
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	s := e.Snapshot
	switch {
	case p.Situation == recovery.ManagerBroken || p.Situation == recovery.StaleNodes:
		return []string{"The swarm keeps its services, secrets, configs and networks."}
	case e.Rewind != nil:
		return []string{fmt.Sprintf("Changes after index %d are lost. The section REWIND lists them.", e.Rewind.Index)}
	case s != nil && s.Replayed == nil:
		return []string{fmt.Sprintf("Changes after %s are lost.", units.Timestamp(s.Created))}
	case s != nil && s.Replayed.Time.IsZero():
		return []string{fmt.Sprintf("Changes after index %d are lost.", s.Replayed.Index)}
	case s != nil:
		return []string{fmt.Sprintf("Changes after %s are lost.", units.Timestamp(s.Replayed.Time))}
	}
	if e.Damage != nil {
		add("The entries after the damage in the log of %s are lost.", e.Hostname)
	}
	if n := len(e.Tail); n > 0 && p.DiscardTail {
		add("--discard-tail discards the last %s of the log.", words.Count(n, "entry", "entries"))
	}
	var newer, unknown []string
	for _, a := range p.Ahead {
		newer = append(newer, a.Hostname)
	}
	for _, f := range p.Fences {
		if f.Lost != "" && !slices.Contains(newer, f.Name) {
			unknown = append(unknown, f.Name)
		}
	}
	if len(newer) > 0 {
		add("The newer changes on %s are lost.", words.List(newer))
	}
	if len(unknown) > 0 {
		add("Any changes that reached %s but not %s are lost.", strings.Join(unknown, " or "), e.Hostname)
	}
	if len(lines) == 0 {
		add("None is known. The log of %s is kept.", e.Hostname)
	}
	return lines
}

// details shows connection errors only with --verbose, and records whether it has hidden one.
type details struct{ verbose, hidden bool }

// with returns text, followed by its cause if that is to be shown. A changed ssh host key is always
// shown, because the operator must decide whether to trust the host.
func (d *details) with(text, cause string) string {
	// The evidence is stored as JSON, so only the text of the error is available.
	if d.verbose || strings.Contains(cause, engine.ErrHostKeyChanged.Error()) {
		return text + ": " + cause
	}
	d.hidden = true
	return text
}

func (d *details) printHint(b *strings.Builder) {
	if d.hidden {
		b.WriteString("  Add --verbose to see the connection errors.\n")
	}
}
