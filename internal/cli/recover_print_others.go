package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func printOthers(b *strings.Builder, p *recovery.Plan, d *details) {
	e := &p.Evidence
	for _, peer := range e.Elsewhere() {
		if peer == e.OldHost() { // see printOldHost
			continue
		}
		fmt.Fprintf(b, "  voter     %s, %s: %s\n", peer.Hostname, peer.Addr, sanitize.Text(describePeer(*peer)))
		if peer.Agent != nil {
			fmt.Fprintf(b, "            its agent %s\n", sanitize.Text(describeAgent(peer.Agent)))
		} else if peer.AgentError != "" {
			fmt.Fprintf(b, "            its agent %s\n", sanitize.Text(d.with("is unavailable", peer.AgentError)))
		}
	}
	for _, m := range e.Managers {
		fmt.Fprintf(b, "  dockerd   %s, %s: %s\n", m.Name, m.Host, sanitize.Text(describeManager(m, d)))
		if m.LogError != "" {
			fmt.Fprintf(b, "            cannot read its log: %s\n", sanitize.Text(m.LogError))
		}
	}
	for _, o := range e.Others {
		fmt.Fprintf(b, "  log of    %s: term %d, index %d: %s\n", sanitize.Text(o.Hostname), o.Term, o.Index, compareLogs(e, o))
	}
}

func describePeer(p recovery.Peer) string {
	switch {
	case p.Answer == nil:
		return "unreachable"
	case p.Replaced():
		return "gone; another voter answers at its address, node " + p.AnswersAs
	case !p.Alive:
		return "unreachable; its address is used by a manager of another swarm, " + p.Answer.ClusterID
	case p.AnswersAs != "":
		return "answers as another node, " + p.AnswersAs
	}
	return "reachable; its certificate expires at " + units.Time(p.Answer.NotAfter)
}

func describeAgent(a *recovery.Position) string {
	switch {
	case a.Hold != nil:
		return "keeps dockerd stopped for the recovery " + a.Hold.Token
	case a.Stopped:
		return "reports that dockerd is stopped"
	case a.EngineError != "":
		return "reports that dockerd is unreachable"
	case a.Leads:
		return "reports that dockerd has a leader"
	}
	return strings.TrimSpace(fmt.Sprintf("reports that dockerd is %s, without a leader %s", a.Engine.State, a.Engine.Error))
}

// compareLogs compares a log with the survivor's, as an election does.
func compareLogs(e *recovery.Evidence, o recovery.Position) string {
	c := e.Contents
	switch {
	case o.Term == c.Term && o.Index == c.Index:
		return "at the same position as the survivor's"
	case o.Term > c.Term:
		return "AHEAD by " + words.Count(o.Term-c.Term, "term", "terms")
	case o.Term == c.Term && o.Index > c.Index:
		return "AHEAD by " + words.Count(o.Index-c.Index, "entry", "entries")
	case o.Term == c.Term:
		return "behind the survivor by " + words.Count(c.Index-o.Index, "entry", "entries")
	}
	return "behind the survivor by " + words.Count(c.Term-o.Term, "term", "terms")
}

func describeFence(f recovery.Fence, p *recovery.Plan) string {
	switch {
	case slices.Contains(p.Fenced, f.NodeID) && f.By == recovery.FencedConfirmed && !p.Evidence.Replaces(f.NodeID):
		return "fenced, as you confirmed with --fenced"
	case f.By == recovery.FencedConfirmed:
		return "taken on trust: you have named another host for it"
	case f.OnTrust && f.By == recovery.FencedReplaced:
		return "taken on trust: another voter has its address"
	case f.OnTrust:
		return "taken on trust: the host that you have named has no quorum, but may be a new one"
	}
	switch f.By {
	case recovery.FencedReached:
		return "fenced: its dockerd is reachable and has no leader"
	case recovery.FencedStopped:
		return "fenced: its host reports that dockerd is stopped"
	case recovery.FencedAgent:
		return "fenced by its agent, which stops dockerd first"
	default:
		return "NOT FENCED"
	}
}

// printFences writes how each unreachable manager is fenced, and what happens if it
// returns.
func printFences(b *strings.Builder, p *recovery.Plan) {
	if len(p.Fences) == 0 {
		return
	}
	if old := p.Evidence.OldHost(); old != nil {
		printOldHost(b, *old, p)
		return
	}
	fmt.Fprintln(b, "\nUNREACHABLE MANAGERS: they may still be running behind a network partition")
	for _, f := range p.Fences {
		fmt.Fprintf(b, "  %s, node %s: %s\n", f.Name, f.NodeID, describeFence(f, p))
		fmt.Fprintf(b, "      if it returns: %s\n", f.Return)
		if f.Lost != "" {
			fmt.Fprintf(b, "      LOST: %s\n", f.Lost)
		}
	}
}

// printOldHost reports the probe of the only manager's old address.
func printOldHost(b *strings.Builder, old recovery.Peer, p *recovery.Plan) {
	f := p.Fences[0]
	fmt.Fprintf(b, "\nOLD ADDRESS  %s: %s\n", old.Addr, describeFence(f, p))
	switch {
	case old.Agent != nil:
		fmt.Fprintf(b, "  Its agent %s.\n", sanitize.Text(describeAgent(old.Agent)))
	case old.Answer != nil:
		fmt.Fprintf(b, "  A manager of another swarm answers there, %s.\n", sanitize.Text(old.Answer.ClusterID))
	default:
		b.WriteString("  Nothing answers there. A manager that is locked, stopped or behind a firewall does not answer either.\n")
	}
	fmt.Fprintf(b, "  This host becomes node %s. Never start another host with the swarm directory of that node.\n", f.NodeID)
}

// printIdentities writes which hosts keep their node IDs, and what a new ID means for the services.
func printIdentities(b *strings.Builder, p *recovery.Plan) {
	if len(p.Identities) > 0 {
		fmt.Fprintln(b, "\nNODE IDS")
	}
	kept := false
	for _, id := range p.Identities {
		if id.Keeps {
			kept = true
			fmt.Fprintf(b, "  %s keeps its node ID %s\n", sanitize.Text(id.Name), id.NodeID)
			continue
		}
		fmt.Fprintf(b, "  %s does not keep its node ID %s: %s\n", sanitize.Text(id.Name), id.NodeID, sanitize.Text(id.Why))
		if len(id.Rewritten) > 0 {
			fmt.Fprintf(b, "      The run rewrites the node.id constraints of %s. Update your stack files too.\n", sanitize.Text(words.List(id.Rewritten)))
		}
		if len(id.Manual) > 0 {
			fmt.Fprintf(b, "      Change the node.id constraints of %s yourself. An update reruns a job, and may start a service without its data.\n", sanitize.Text(words.List(id.Manual)))
		}
	}
	if kept {
		fmt.Fprintln(b, "  Old certificates for a kept ID stay valid. If a manager's disk was stolen, add --new-id NAME.")
	}
}

func printConfirm(b *strings.Builder, p *recovery.Plan, flags string) {
	if names := p.Unfenced(); len(names) > 0 && p.Evidence.OldHost() != nil {
		fmt.Fprintf(b, "\nNo token yet. If the old host still exists, run `swarmdr recover retire --new-addr %s` there.\nThen confirm that no other copy of this manager can start: plan again with --fenced %s\n", p.Address, names[0])
		return
	}
	if names := p.Unfenced(); len(names) > 0 {
		fmt.Fprintf(b, "\nNo token yet. Stop or isolate %s, so that no manager can return with its old log.\nThen confirm this by planning again with --fenced %s\nAlternatively, start the swarmdr agent on each of these hosts. The agent fences its manager for you.\n", words.List(names), fencedNames(p))
		return
	}
	fmt.Fprintf(b, "\nTo run this plan: %s\n", runCommand(p, flags))
}

// printNextSteps lists what is left to do.
func printNextSteps(b *strings.Builder, j *recovery.Journal) {
	if j.Undo != nil || j.Recovered().IsZero() {
		return
	}
	for _, f := range j.Plan.Held() {
		first := ""
		if f.NodeID == j.Plan.Evidence.Contents.NodeID {
			first = "This host is that node now, so rename the old swarm directory there first. "
		}
		fmt.Fprintf(b, "The agent of %s keeps its dockerd stopped. %sTo start dockerd, run `swarmdr recover unfence` on %[1]s.\n", f.Name, first)
	}
	for _, id := range j.Plan.Identities {
		if slices.Contains(j.LostIDs, id.NodeID) {
			fmt.Fprintf(b, "%s could not keep its node ID %s. Update that ID in your stack files.\n", sanitize.Text(id.Name), id.NodeID)
		}
	}
	if j.Unproven != "" {
		fmt.Fprintf(b, "Failover was not verified: %s\n", j.Unproven)
	}
	onlyWorkers := len(j.Plan.Evidence.NewWorkers) > 0 && j.Plan.Situation == recovery.StaleNodes
	if onlyWorkers || !j.Plan.Evidence.Contents.Autolock {
		return
	}
	if j.Plan.Evidence.Snapshot != nil {
		fmt.Fprintf(b, "The swarm uses the snapshot's unlock key, %s. Later keys do not unlock it.\n", j.Plan.Evidence.Contents.KeyFingerprint)
	}
	fmt.Fprintln(b, "Anyone with the old managers' disks may have the unlock key. To change it, run `swarmdr key rotate`.")
}
