package recover

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// planManagers checks the promotions, puts the joining managers in order, and adds
// warnings about the swarm as it will be.
func (p *Plan) planManagers(e *Evidence, o PlanOptions) error {
	for _, name := range o.Promote {
		if err := e.refusePromotion(name); err != nil {
			return err
		}
	}
	if err := e.refuseFailover(o); err != nil {
		return err
	}
	zoneCounts := e.zoneCounts()
	p.Evidence.Managers = spreadOverZones(p.Evidence.Managers, zoneCounts, func(m Manager) string { return m.Zone })
	p.promote = spreadOverZones(o.Promote, zoneCounts, func(name string) string { return e.worker(name).Zone })
	p.planIdentities(o)
	p.warnManagers(zoneCounts, o)
	return nil
}

func (e *Evidence) refusePromotion(name string) error {
	id := e.worker(name).NodeID
	if id == "" {
		return fmt.Errorf("promote %s: %w", name, ErrUnknownWorker)
	}
	if e.Rewind != nil && slices.ContainsFunc(e.Rewind.Lost, func(o ObjectRef) bool { return o.ID == id }) {
		return fmt.Errorf("promote %s: it joined after index %d, and has to join again first: %w", name, e.Rewind.Index, ErrUnknownWorker)
	}
	return nil
}

// worker returns the worker with that host name or node id, zero if there is none.
func (e *Evidence) worker(name string) Worker {
	w, _ := find(e.Workers, func(w Worker) bool { return w.Hostname == name || w.NodeID == name })
	return w
}

// refuseFailover refuses to stop the leader if no other manager could be asked who leads
// then. Of the managers that join, only the named ones can be asked.
func (e *Evidence) refuseFailover(o PlanOptions) error {
	others := len(o.Promote) > 0 || slices.ContainsFunc(e.Peers, func(p Peer) bool { return p.Alive })
	if o.ProveFailover && others && len(e.Managers) == 0 {
		return fmt.Errorf("prove a failover: while the leader is stopped another manager has to be asked who leads, and none is named")
	}
	return nil
}

func (p *Plan) warnManagers(zoneCounts zoneCounts, o PlanOptions) {
	managers := zoneCounts.total()
	if managers%2 == 0 {
		p.Warnings = append(p.Warnings, fmt.Sprintf("there will be %d managers: an even number survives no more failures than %d would", managers, managers-1))
	}
	if o.ProveFailover && managers < 3 {
		p.Warnings = append(p.Warnings, fmt.Sprintf("no leader will be stopped: %d managers cannot lose one", managers))
	}
	p.Warnings = append(p.Warnings, zoneCounts.majorities()...)
	for _, name := range o.Promote {
		p.Warnings = append(p.Warnings, fmt.Sprintf("%s must have had its dockerd restarted since it joined the swarm: until then it would dial the manager that it joined through, which may be gone", name))
	}
	for _, m := range p.Evidence.Managers {
		p.warnListen(m.Name, m.NodeID, m.Addr)
		if p.Evidence.DataPath != "" && p.Evidence.dataPath(m.NodeID) == "" {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s will have its overlay networks at the address that it advertises; this manager has them at %s: if %s had a --data-path-addr of its own, join it by hand", m.Name, p.Evidence.DataPath, m.Name))
		}
	}
	for _, peer := range p.Evidence.Peers {
		if peer.foreign() {
			p.Warnings = append(p.Warnings, fmt.Sprintf("at %s of %s a manager of another swarm answers, node %s of cluster %s: that does not show that this one is alive", peer.Addr, peer.Hostname, peer.Answer.NodeID, peer.Answer.ClusterID))
		}
	}
}

// warnLabels names the labels that are lost with the node objects of managers that do not
// join again.
func (p *Plan) warnLabels() {
	for _, peer := range p.Evidence.Peers {
		if !peer.Alive && !p.Evidence.isNamed(peer.NodeID) && len(peer.Labels) > 0 {
			p.Warnings = append(p.Warnings, fmt.Sprintf("the labels of %s are lost with its node object: %s; --manager %s=URL joins it again and keeps them, and `swarmdr log state --reveal` shows them now",
				peer.Hostname, strings.Join(peer.Labels, ", "), p.Evidence.nameOf(peer)))
		}
	}
}

// warnLost names what only other managers have and this recovery gives up.
func (p *Plan) warnLost(o PlanOptions) {
	for _, a := range p.Ahead {
		p.Warnings = append(p.Warnings, fmt.Sprintf("LOST as asked: %s, %s", a, a.describeLead(p.Evidence.Contents.Term)))
	}
	for _, name := range p.Evidence.unknownPositions(o.Fenced) {
		p.Warnings = append(p.Warnings, fmt.Sprintf("LOST as asked: what %s alone has in its log; how far that goes is not known", name))
	}
}

// zoneCounts counts the managers of each zone. Nodes without a label share one zone.
type zoneCounts map[string]int

// zoneCounts returns the managers that are there before any other joins.
func (e *Evidence) zoneCounts() zoneCounts {
	taken := zoneCounts{e.Zone: 1}
	for _, p := range e.Peers {
		if p.Alive && !e.isNamed(p.NodeID) {
			taken[p.Zone]++
		}
	}
	return taken
}

// spreadOverZones orders the joining managers so that each goes to a zone with the fewest. Between
// equal zones the order of the options decides.
func spreadOverZones[T any](all []T, taken zoneCounts, zone func(T) string) []T {
	left := slices.Clone(all)
	var order []T
	for len(left) > 0 {
		best := 0
		for i := range left {
			if taken[zone(left[i])] < taken[zone(left[best])] {
				best = i
			}
		}
		taken[zone(left[best])]++
		order = append(order, left[best])
		left = slices.Delete(left, best, best+1)
	}
	return order
}

func (s zoneCounts) total() int {
	sum := 0
	for _, n := range s {
		sum += n
	}
	return sum
}

// majorities returns a warning for each zone whose loss would cost the quorum.
func (s zoneCounts) majorities() []string {
	var all []string
	managers := s.total()
	for _, zone := range slices.Sorted(maps.Keys(s)) {
		if zone != "" && managers > 1 && managers-s[zone] <= managers/2 {
			all = append(all, fmt.Sprintf("the loss of zone %s would take the quorum: %d of %d managers will be there", zone, s[zone], managers))
		}
	}
	return all
}
