package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// printPlanEvidence writes what --verbose adds to a plan: node IDs, raft indexes and connection errors.
func printPlanEvidence(b *sheet, p *recovery.Plan) {
	e := &p.Evidence
	b.gap()
	if hasQuorum(p) {
		b.fieldf("Swarm", "%s has a quorum, according to %s", e.Serving.ClusterID, e.Serving.Through)
		for _, n := range e.Serving.Nodes {
			if n.Manager || n.Voter {
				b.fieldf("Managers", "%s, node %s: %s", cmp.Or(n.Hostname, "no name"), n.ID, describeNode(n))
			}
		}
	} else {
		printSurvivor(b, p)
		printSnapshot(b, e)
		printVoters(b, e)
	}
	for _, m := range e.Managers {
		b.fieldf("dockerd", "%s, %s: %s", m.Name, m.Host, stateOrError(m.Status.State, m.Error))
	}
	for _, id := range p.Identities {
		if id.Keeps {
			b.fieldf("Node IDs", "%s keeps its node ID %s", id.Name, id.NodeID)
		} else {
			b.fieldf("Node IDs", "%s does not keep its node ID %s: %s", id.Name, id.NodeID, id.Why)
		}
	}
	for _, f := range p.Fences {
		b.fieldf("Fences", "%s, node %s: %s", f.Name, f.NodeID, describeFence(f, p))
		b.field("Fences", "if it returns: "+f.Return)
		if f.Lost != "" {
			b.field("Fences", "LOST: "+f.Lost)
		}
	}
}

func stateOrError(state, cause string) string {
	if cause != "" {
		return "unreachable: " + cause
	}
	return strings.TrimSpace(state)
}

func printSurvivor(b *sheet, p *recovery.Plan) {
	e := &p.Evidence
	b.fieldf("Survivor", "%s, node %s, %s", e.Hostname, e.Contents.NodeID, e.Contents.Address)
	b.field("Swarm", e.Contents.ClusterID)
	b.field("Engine", stateOrError(fmt.Sprintf("%s, %s %s", e.Engine.Engine, e.Engine.State, e.Engine.Error), e.EngineError))
	b.fieldf("Log", "term %d, index %d, %s", e.Contents.Term, e.Contents.Index, describeAutolock(e))
	var counts []string
	for _, kind := range []string{"service", "secret", "config", "network", "node"} {
		counts = append(counts, words.Count(e.Contents.Objects[kind], kind, kind+"s"))
	}
	b.field("Objects", strings.Join(counts, ", "))
	if d := e.Damage; d != nil {
		b.fieldf("Damage", "%s at byte %d: %s", d.File, d.Offset, d.What)
	}
	if len(e.Tail) == 0 || e.Rewind != nil {
		return
	}
	fate := "kept, because acknowledged writes may be among them"
	if p.DiscardTail {
		fate = "discarded"
	}
	b.fieldf("Tail", "%s beyond the commit index %d on disk: %s", words.Count(len(e.Tail), "entry", "entries"), e.Contents.Commit, fate)
	for _, t := range e.Tail {
		b.fieldf("Tail", "%d %s", t.Index, t.What)
	}
}

func printSnapshot(b *sheet, e *recovery.Evidence) {
	f := e.Snapshot
	if f == nil {
		return
	}
	b.fieldf("Source", "%s, %s old, Docker %s", f.Name, age(f.Created), f.Engine)
	if from := f.TakenFrom; from != nil && (f.RecognizedBy == recovery.ByOption || f.RecognizedBy == recovery.ByElimination) {
		b.fieldf("Source", "this host gets the node ID and the labels of %s; the snapshot is from %s", e.Hostname, from.Hostname)
	} else if from != nil {
		b.fieldf("Source", "this host has the %s of %s, and keeps that node ID and its labels; the snapshot is from %s", f.RecognizedBy, e.Hostname, from.Hostname)
	}
	if f.Replayed != nil {
		b.field("Replayed", f.Replayed.String())
	}
	if f.Local != nil {
		b.fieldf("Directory", "%s ends at index %d, term %d, and will be renamed and kept", e.Dir, f.Local.Index, f.Local.Term)
	}
}

func printVoters(b *sheet, e *recovery.Evidence) {
	for _, peer := range e.Elsewhere() {
		b.fieldf("Voters", "%s, %s: %s", peer.Hostname, peer.Addr, describePeer(*peer))
		if peer.Agent != nil {
			b.field("Voters", "its agent "+describeAgent(peer.Agent))
		} else if peer.AgentError != "" {
			b.field("Voters", "its agent is unavailable: "+peer.AgentError)
		}
	}
	for _, o := range e.Others {
		b.fieldf("Other logs", "log of %s: term %d, index %d: %s", o.Hostname, o.Term, o.Index, compareLogs(e, o))
	}
}

func describeAutolock(e *recovery.Evidence) string {
	if e.Contents.Autolock {
		return "autolocked, the unlock key is correct (" + e.Contents.KeyFingerprint + ")"
	}
	return "not autolocked"
}

func describeNode(n recovery.Node) string {
	var states []string
	switch {
	case n.Voter && n.Reachable:
		states = append(states, "reachable")
	case n.Voter:
		states = append(states, "UNREACHABLE")
	default:
		states = append(states, "not a voter")
	}
	if n.Leader {
		states = append(states, "leader")
	}
	if n.Down {
		states = append(states, "down")
	}
	return strings.Join(states, ", ")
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
