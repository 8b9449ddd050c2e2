package recover

import (
	"cmp"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// Fates returns what the recovery does with the data of each service on each old node, ordered by service. The plan
// of a journal has only the fates that the run acts on or reports.
func (p *Plan) Fates() (all workload.Fates) {
	if p.Services == nil {
		return nil
	}
	backups := map[workload.Placed]DataBackup{}
	homes := map[workload.Placed]workload.Home{}
	for _, b := range slices.Concat(p.Evidence.backups, p.Services.Restores, p.Services.Moved) {
		if b.Image == "" {
			backups[b.placed()] = b
			homes[b.placed()] = workload.Home{NodeID: b.NodeID, Hostname: p.nodeName(b.NodeID)}
		}
	}
	addHomes := func(service string, own []workload.Home) {
		for _, home := range own {
			homes[workload.Placed{Service: service, NodeID: home.NodeID}] = home
		}
	}
	movedAt := map[workload.Placed]time.Time{}
	if model := p.Services.Model; model != nil {
		for _, m := range model.Moves() {
			if m.From.ID == backups[m.Placed].MovedFrom {
				movedAt[m.Placed] = m.Since
			}
		}
		for _, s := range model.DataServices() {
			addHomes(s.Name, s.Homes)
		}
	}
	for _, g := range p.Services.Guards {
		addHomes(g.Service, g.Homes())
	}
	for at, home := range homes {
		f := p.fateOf(at, home, backups[at])
		f.MovedAt = movedAt[at]
		all = append(all, f)
	}
	slices.SortFunc(all, func(a, b workload.Fate) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Home.Hostname, b.Home.Hostname), cmp.Compare(a.NodeID, b.NodeID))
	})
	return all
}

// fateOf takes the zero value for data without a backup.
func (p *Plan) fateOf(at workload.Placed, home workload.Home, b DataBackup) workload.Fate {
	f := workload.Fate{Placed: at, Home: home, Backup: b.Name, MovedFrom: p.nodeName(b.MovedFrom)}
	f.HasBackup = slices.ContainsFunc(p.Evidence.backups, func(other DataBackup) bool { return other.Image == "" && other.placed() == at })
	f.Held = slices.ContainsFunc(p.guards(), func(g workload.Guard) bool { return g.Service == at.Service && g.IsMissing(at.NodeID) })
	needs, isInspected := p.needsOf(home)
	f.Missing = dataOf(at.Service, needs.Missing)
	f.Unchecked = dataOf(at.Service, needs.Unchecked)

	host, hasHost := p.HostOf(at.NodeID)
	isOldHost := hasHost && !host.Worker && p.Evidence.hasOldDisk(host)
	if b.Stopped && hasHost && !isOldHost { // see idleData
		f.Home.Data = b.localData()
	}
	isOmitted := p.Services.Sharing.Omits(at.Service, at.NodeID)
	isIdleOnLostNode := b.Stopped && p.isLost(at.NodeID) // no hold covers a service without tasks
	needsBackup := (f.Held && hasHost) || isIdleOnLostNode
	hasMoved := p.isLost(b.MovedFrom) && !p.removes(at.NodeID)
	hasRejoined := !hasHost && isInspected && p.successorOf(at.NodeID) != "" // the run does not ask that host again
	switch {
	case p.leavesToShare(f, hasHost):
		f.Action = workload.Keep
	case needsBackup && f.Backup != "" && !isOmitted:
		f.Action = workload.Restore
	case hasMoved && f.Backup != "" && p.KeepOld:
		f.Action = workload.Restore
		f.Replaces = true
	case hasMoved:
		f.Action = workload.ReportMove
	case hasRejoined && f.Held:
		f.Action = workload.StayHeld
	case hasRejoined && len(home.Data) > 0 && len(f.Missing)+len(f.Unchecked) == 0:
		f.Action = workload.Keep
	case isOmitted, isIdleOnLostNode && !isOldHost, !isInspected && p.Evidence.Snapshot != nil:
		f.Action = workload.LeaveInBackup
	case f.Held && isInspected && len(f.Missing) == 0:
		f.Action = workload.CheckOnReturn
	case f.Held:
		f.Action = workload.StayHeld
	case len(f.Missing) > 0, !hasHost && p.isGoneOrDown(at.NodeID):
		f.Action = workload.LeaveInBackup
	default:
		f.Action = workload.Keep
	}
	if f.Action == workload.Restore && !isOldHost { // files that the plan has not shown are not the data
		f.Missing = append(f.Missing, f.Unchecked...)
		f.Unchecked = nil
	}
	return f
}

// needsOf returns false if no host of the recovery stands for the node of a home.
func (p *Plan) needsOf(home workload.Home) (HostNeeds, bool) {
	return find.First(p.Evidence.Hosts, func(h HostNeeds) bool {
		return h.NodeID == home.NodeID || (h.NodeID == "" && h.Name == home.Hostname)
	})
}

func dataOf(service string, needs []workload.Requirement) (data []workload.Data) {
	for _, r := range needs {
		if r.Service == service && r.Kind != workload.Image {
			data = append(data, r.Data)
		}
	}
	return data
}

// ChecksOnReturn reports whether the run looks for the data of a home again, when its host has
// joined. The volumes of a host that is down cannot be seen before.
func (p *Plan) ChecksOnReturn(home workload.Home) bool {
	needs, isInspected := p.needsOf(home)
	return isInspected && !includesAny(needs.Missing, home.Data)
}

// isLost reports whether the recovery removes a node, replaces it or brings it back.
func (p *Plan) isLost(nodeID string) bool {
	h, isMapped := p.HostOf(nodeID)
	isSurvivor := h.IsHere() && p.Evidence.Snapshot == nil
	return p.removes(nodeID) || (isMapped && !isSurvivor)
}

func (p *Plan) isGoneOrDown(nodeID string) bool {
	if !p.serves() {
		return p.removes(nodeID)
	}
	n, _ := p.Evidence.Serving.node(nodeID)
	return n.Down || p.removes(nodeID)
}

// nodeName returns the host name of an old node, or else its ID.
func (p *Plan) nodeName(id string) string {
	if id == "" {
		return ""
	}
	e := &p.Evidence
	host, _ := p.HostOf(id)
	peer, _ := find.First(e.Peers, func(peer Peer) bool { return peer.NodeID == id })
	worker, _ := find.First(e.Workers, func(w Worker) bool { return w.NodeID == id })
	return cmp.Or(host.Name, peer.Hostname, worker.Hostname, id)
}
