package recover

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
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
	if err := p.planRecoveredJoins(o); err != nil {
		return err
	}
	zoneCounts := e.zoneCounts()
	if p.JoinFault == "" {
		p.Evidence.Managers = spreadOverZones(p.Evidence.Managers, zoneCounts, func(m Manager) string { return m.Zone })
		p.promote = spreadOverZones(o.Promote, zoneCounts, func(name string) string { return e.worker(name).Zone })
	}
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
		return fmt.Errorf("promote %s: the node joined after index %d and must rejoin first: %w", name, e.Rewind.Index, ErrUnknownWorker)
	}
	return nil
}

// worker returns the worker with that host name or node ID, zero if there is none.
func (e *Evidence) worker(name string) Worker {
	w, _ := find.First(e.Workers, func(w Worker) bool { return w.Hostname == name || w.NodeID == name })
	return w
}

// refuseFailover refuses to stop the leader if no other manager could report the new leader. Of the
// managers that join, only the named ones can be queried.
func (e *Evidence) refuseFailover(o PlanOptions) error {
	others := len(o.Promote) > 0 || slices.ContainsFunc(e.Peers, func(p Peer) bool { return p.Alive })
	if o.ProveFailover && others && len(e.Managers) == 0 {
		return errors.New("verify a failover: no other manager is named, but one must report the new leader")
	}
	return nil
}

func (p *Plan) warnManagers(zoneCounts zoneCounts, o PlanOptions) {
	managers := zoneCounts.total()
	if managers%2 == 0 {
		p.Warnings = append(p.Warnings, fmt.Sprintf("there will be %d managers, an even number, which tolerates no more failures than %d", managers, managers-1))
	}
	if o.ProveFailover && managers < 3 {
		p.Warnings = append(p.Warnings, fmt.Sprintf("the failover test is skipped, because a swarm with %s cannot lose one", words.Count(managers, "manager", "managers")))
	}
	p.Warnings = append(p.Warnings, zoneCounts.majorities()...)
	for _, name := range o.Promote {
		p.Warnings = append(p.Warnings, fmt.Sprintf("dockerd on %s must have been restarted since it joined the swarm. Otherwise it connects to the manager that it joined through, which may be gone.", name))
	}
	for _, m := range p.Evidence.Managers {
		p.warnListen(m.Name, m.NodeID, m.Addr)
		if p.Evidence.DataPath != "" && p.Evidence.dataPath(m.NodeID) == "" {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s will use its advertised address for overlay networks, but this manager uses a separate address, %s. If %[1]s had its own --data-path-addr, join it manually.", m.Name, p.Evidence.DataPath))
		}
	}
	for _, peer := range p.Evidence.Peers {
		if peer.foreign() {
			p.Warnings = append(p.Warnings, fmt.Sprintf("a manager of another swarm answers at %s, the address of %s (node %[3]s of cluster %[4]s). That does not show that %[2]s is running.", peer.Addr, peer.Hostname, peer.Answer.NodeID, peer.Answer.ClusterID))
		}
	}
}

// warnLabels names the labels that are lost with the node objects of managers that do not
// join again.
func (p *Plan) warnLabels() {
	for _, peer := range p.Evidence.Peers {
		if !peer.Alive && !p.Evidence.isNamed(peer.NodeID) && !p.Evidence.Replaces(peer.NodeID) && len(peer.Labels) > 0 {
			p.Warnings = append(p.Warnings, fmt.Sprintf("the labels of %s are lost when its node is removed: %s. To rejoin it and keep them, add --manager %s=URL. To see their values, run `swarmdr log state --reveal`.",
				peer.Hostname, strings.Join(peer.Labels, ", "), p.Evidence.nameOf(peer)))
		}
	}
}

// warnLost warns about the writes that only other managers have and that this recovery discards.
func (p *Plan) warnLost(o PlanOptions) {
	for _, a := range p.Ahead {
		p.Warnings = append(p.Warnings, fmt.Sprintf("LOST as requested: %s, %s", a, a.describeLead(p.Evidence.Contents.Term)))
	}
	for _, name := range p.Evidence.unknownPositions(o.Fenced) {
		p.Warnings = append(p.Warnings, fmt.Sprintf("LOST as requested: any writes that only %s has (its log position is unknown)", name))
	}
}

// zoneCounts counts the managers of each zone. Nodes without a label share one zone.
type zoneCounts map[string]int

// zoneCounts returns the managers that exist before any other joins.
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
			all = append(all, fmt.Sprintf("losing zone %s would lose the quorum, because it will have %d of the %d managers", zone, s[zone], managers))
		}
	}
	return all
}
