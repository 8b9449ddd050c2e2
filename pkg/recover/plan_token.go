package recover

import "github.com/swarmdr/swarmdr/pkg/recover/internal/digest"

// token hashes the facts that the plan depends on. It ignores dockerd's states and messages, the votes
// since the last entry, and the wording of the steps.
func token(p *Plan) string {
	if p.serves() {
		return p.digest(servingFacts(p))
	}
	if p.Evidence.Rewind != nil {
		return p.digest(p.Evidence.appendHost(rewindFacts(p)))
	}
	e := p.Evidence
	if p.followsLog() {
		e.Contents.Index, e.Contents.Term = 0, 0
	}
	facts := []any{p.Situation, e.Dir, e.Contents.ClusterID, e.Contents.NodeID, e.Contents.Index, e.Contents.Term, p.Method, p.Address, p.DiscardTail}
	for _, peer := range e.Peers {
		facts = append(facts, peer.NodeID, peer.Alive)
	}
	for _, m := range e.Managers {
		facts = append(facts, m.Name, m.Host, m.Addr)
	}
	facts = e.appendHost(facts)
	if s := e.Snapshot; s != nil {
		facts = append(facts, s.Name, s.SHA256, s.Manager.Alive, s.LocalError != "")
		if s.Local != nil && s.LocalCluster == e.Contents.ClusterID { // the log of another swarm may grow meanwhile
			facts = append(facts, s.Local.NodeID, s.Local.Term, s.Local.Index)
		}
	}
	if d := e.Damage; d != nil {
		facts = append(facts, d.File, d.Offset, d.Index)
	}
	for _, a := range p.Ahead {
		facts = append(facts, a.NodeID, a.Term, a.Index)
	}
	for _, s := range p.Steps {
		if !s.isForServices() {
			facts = append(facts, s.Kind, s.Target)
		}
	}
	facts = append(facts, p.Fenced)
	return p.digest(facts)
}

func (p *Plan) digest(facts []any) string {
	if p.JoinFault != "" {
		facts = append(facts, "as workers")
	}
	return digest.Token(p.appendMapping(p.appendNewIDs(facts)))
}

// appendNewIDs keeps a run from dropping the revocations that the operator confirmed. It adds
// nothing if there are none, so the tokens of earlier releases stay valid.
func (p *Plan) appendNewIDs(facts []any) []any {
	if len(p.NewIDs) == 0 {
		return facts
	}
	return append(facts, p.NewIDs)
}

// appendHost binds a token to this host. Otherwise it would also confirm the recovery of a
// copy of the directory elsewhere, and two managers would have one node ID.
func (e *Evidence) appendHost(facts []any) []any {
	if e.host == "" {
		return facts
	}
	return append(facts, e.host)
}
