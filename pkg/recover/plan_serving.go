package recover

import "slices"

// serves reports whether the plan is for a swarm with a quorum. Its steps always ask the
// running swarm what is left to do, so an interrupted plan is always continued and never
// begun again.
func (p *Plan) serves() bool { return p.Situation == ManagerBroken || p.Situation == StaleNodes }

// servingFacts returns the facts that the token of such a plan covers. Writes to the swarm and reports
// from dockerd do not change it.
func servingFacts(p *Plan) []any {
	facts := []any{p.Situation, p.Evidence.Dir, p.Evidence.Serving.ClusterID}
	for _, n := range p.Evidence.Serving.Nodes {
		if n.Voter && !p.joins(n.ID) {
			facts = append(facts, n.ID, n.Reachable)
		}
	}
	for _, b := range p.Broken {
		facts = append(facts, b.Addr)
	}
	if p.replaced != "" { // nothing else changes, so a repeated command would replace the manager again
		facts = append(facts, p.replaced)
	}
	for _, s := range p.Steps {
		if !s.isForServices() {
			facts = append(facts, s.Kind, s.Target)
		}
	}
	return facts
}

func (p *Plan) joins(id string) bool {
	return slices.ContainsFunc(p.Broken, func(b Broken) bool { return b.NodeID == id })
}
