package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func printOthers(b *strings.Builder, p *recovery.Plan) {
	e := &p.Evidence
	for _, peer := range e.Elsewhere() {
		if peer == e.OldHost() { // see printOldHost
			continue
		}
		fmt.Fprintf(b, "  voter     %s, %s: %s\n", peer.Hostname, peer.Addr, sanitize.Text(describePeer(*peer)))
		if peer.Agent != nil || peer.AgentError != "" {
			fmt.Fprintf(b, "            its agent %s\n", sanitize.Text(describeAgent(*peer)))
		}
	}
	for _, m := range e.Managers {
		fmt.Fprintf(b, "  daemon    %s, %s: %s\n", m.Name, m.Host, sanitize.Text(describeManager(m)))
		if m.LogError != "" {
			fmt.Fprintf(b, "            how far its log goes is not known: %s\n", sanitize.Text(m.LogError))
		}
	}
	for _, o := range e.Others {
		fmt.Fprintf(b, "  log of    %s: term %d, index %d: %s\n", sanitize.Text(o.Hostname), o.Term, o.Index, compareLogs(e, o))
	}
}

func describePeer(p recovery.Peer) string {
	switch {
	case p.Answer == nil:
		return "silent"
	case p.Replaced():
		return "gone; another voter answers at its address, node " + p.AnswersAs
	case !p.Alive:
		return "silent; the answer comes from a manager of another swarm, " + p.Answer.ClusterID
	case p.AnswersAs != "":
		return "answers as another node, " + p.AnswersAs
	}
	return "answers, its certificate is valid until " + units.Time(p.Answer.NotAfter)
}

func describeAgent(p recovery.Peer) string {
	a := p.Agent
	switch {
	case a == nil:
		return "does not help: " + p.AgentError
	case a.Hold != nil:
		return "keeps dockerd stopped, for the recovery " + a.Hold.Token
	case a.Stopped:
		return "says that dockerd is stopped"
	case a.EngineError != "":
		return "says that dockerd does not answer"
	case a.Leads:
		return "says that dockerd has a leader"
	}
	return strings.TrimSpace(fmt.Sprintf("says that dockerd is %s, without a leader %s", a.Engine.State, a.Engine.Error))
}

// compareLogs compares a log with the survivor's, as an election does.
func compareLogs(e *recovery.Evidence, o recovery.Position) string {
	c := e.Contents
	switch {
	case o.Term == c.Term && o.Index == c.Index:
		return "as far as the survivor's"
	case o.Term > c.Term:
		return fmt.Sprintf("AHEAD by %d terms", o.Term-c.Term)
	case o.Term == c.Term && o.Index > c.Index:
		return fmt.Sprintf("AHEAD by %d entries", o.Index-c.Index)
	case o.Term == c.Term:
		return fmt.Sprintf("the survivor's is ahead by %d entries", c.Index-o.Index)
	}
	return fmt.Sprintf("the survivor's is ahead by %d terms", c.Term-o.Term)
}

func describeFence(f recovery.Fence) string {
	switch f.By {
	case recovery.FencedLeft:
		return "fenced: its daemon answers and is in no swarm"
	case recovery.FencedReplaced:
		return "fenced: another voter has its address"
	case recovery.FencedReached:
		return "fenced: its daemon answers and has no leader"
	case recovery.FencedStopped:
		return "fenced: its host reports that its daemon does not run"
	case recovery.FencedAgent:
		return "fenced by its agent, which stops dockerd first"
	case recovery.FencedConfirmed:
		return "fenced, by your word"
	}
	return "NOT FENCED"
}

// printFences writes what keeps the silent managers away, and what happens if they come
// back.
func printFences(b *strings.Builder, p *recovery.Plan) {
	if len(p.Fences) == 0 {
		return
	}
	if old := p.Evidence.OldHost(); old != nil {
		printOldHost(b, *old, p.Fences[0])
		return
	}
	fmt.Fprintln(b, "\nSILENT MANAGERS: a silent majority looks the same as a dead one")
	for _, f := range p.Fences {
		fmt.Fprintf(b, "  %s, node %s: %s\n", f.Name, f.NodeID, describeFence(f))
		fmt.Fprintf(b, "      should it come back: %s\n", f.Return)
		if f.Lost != "" {
			fmt.Fprintf(b, "      LOST with it: %s\n", f.Lost)
		}
	}
}

// printOldHost reports the probe of the only manager's old address.
func printOldHost(b *strings.Builder, old recovery.Peer, f recovery.Fence) {
	fmt.Fprintf(b, "\nOLD ADDRESS  %s: %s\n", old.Addr, describeFence(f))
	switch {
	case old.Agent != nil:
		fmt.Fprintf(b, "  Its agent %s.\n", sanitize.Text(describeAgent(old)))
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
			fmt.Fprintf(b, "      The run rewrites the node.id constraints of %s. Update your stack files too.\n", sanitize.Text(strings.Join(id.Rewritten, ", ")))
		}
		if len(id.Manual) > 0 {
			fmt.Fprintf(b, "      Change the node.id constraints of %s yourself: an update reruns a job, and may start a service without its data.\n", sanitize.Text(strings.Join(id.Manual, ", ")))
		}
	}
	if kept {
		fmt.Fprintln(b, "  Old certificates for a kept ID stay valid. If a manager's disk was stolen, add --new-id NAME.")
	}
}

// printManagerFlags suggests a --manager for each lost manager that is not named.
func printManagerFlags(b *strings.Builder, p *recovery.Plan) {
	e, flags := &p.Evidence, ""
	for _, f := range p.Fences {
		i := slices.IndexFunc(e.Peers, func(peer recovery.Peer) bool { return peer.NodeID == f.NodeID && !peer.Replaced() })
		if i >= 0 && !slices.ContainsFunc(e.Managers, func(m recovery.Manager) bool { return m.NodeID == f.NodeID }) {
			addr := e.Peers[i].Addr
			flags += " --manager " + shellQuote(f.Name+"=ssh://root@"+addr[:max(0, strings.LastIndex(addr, ":"))])
		}
	}
	if e.Snapshot == nil || flags == "" || len(e.Managers) >= len(e.Peers) && len(p.Unfenced()) == 0 {
		return
	}
	fmt.Fprintf(b, "\nTo bring the other managers back too, install Docker on their hosts and plan again with:\n %s\n", sanitize.Text(flags))
	fmt.Fprintln(b, "These are the old names and addresses. Keep a name even if the new host has another one.\nA manager needs no --fenced if the host that you name for it is in no swarm.")
}

func printConfirm(b *strings.Builder, p *recovery.Plan, flags string) {
	printManagerFlags(b, p)
	if names := p.Unfenced(); len(names) > 0 && p.Evidence.OldHost() != nil {
		fmt.Fprintf(b, "\nNo token yet. If the old host still exists, run `swarmdr recover retire --new-addr %s` there.\nThen confirm that no other copy of this manager can start: plan again with --fenced %s\n", p.Address, names[0])
		return
	}
	if names := p.Unfenced(); len(names) > 0 {
		fmt.Fprintf(b, "\nNo token yet. Make sure that %s cannot come back with the old log: stopped, or cut\noff. Then give your word, to plan and to run: --fenced %s\nOr start the agents there: they fence the managers for you.\n", strings.Join(names, " and "), strings.Join(names, ","))
		return
	}
	if r := p.Evidence.Rewind; r != nil {
		fmt.Fprintf(b, "\nTo do just this: swarmdr recover run --confirm %s --rewind-to %d%s\n", p.Token, r.Index, flags)
		return
	}
	fmt.Fprintf(b, "\nTo do just this: swarmdr recover run --confirm %s%s\n", p.Token, flags)
}

// printNextSteps lists what is left to do.
func printNextSteps(b *strings.Builder, j *recovery.Journal) {
	if j.Undo != nil || j.Finished.IsZero() {
		return
	}
	for _, f := range j.Plan.Held() {
		first := ""
		if f.NodeID == j.Plan.Evidence.Contents.NodeID {
			first = "set its old swarm directory aside, because this host is that node now; then "
		}
		fmt.Fprintf(b, "the agent of %s keeps its dockerd stopped: %s`swarmdr recover unfence` there ends that\n", f.Name, first)
	}
	for _, id := range j.Plan.Identities {
		if slices.Contains(j.LostIDs, id.NodeID) {
			fmt.Fprintf(b, "%s could not keep its node ID %s: update that ID in your stack files\n", sanitize.Text(id.Name), id.NodeID)
		}
	}
	if j.Unproven != "" {
		fmt.Fprintf(b, "no failover was proven: %s\n", j.Unproven)
	}
	if !j.Plan.Evidence.Contents.Autolock {
		return
	}
	if j.Plan.Evidence.Snapshot != nil {
		fmt.Fprintf(b, "the unlock key is that of the snapshot, %s: a later key opens nothing here\n", j.Plan.Evidence.Contents.KeyFingerprint)
	}
	fmt.Fprintln(b, "anyone who had the old managers' disks may have the unlock key: `swarmdr key rotate` changes it")
}
