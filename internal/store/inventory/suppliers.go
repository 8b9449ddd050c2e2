package inventory

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// MaySupply reports whether the files on a node may count as the data of a service. The service must have run there,
// or be allowed to. Otherwise any node could supply its data with a volume of the same name.
func (x *Inventory) MaySupply(s *Service, n workload.Node) bool {
	home := workload.Home{NodeID: n.ID, Hostname: n.Name()}
	isHome := func(h workload.Home) bool { return h.NodeID == n.ID }
	showsUse := func(b *volumes.Backup) bool { return b.WasUsed() && (b.NodeID == n.ID || x.IsPredecessor(b, home)) }
	return s.IsIncluded() ||
		slices.ContainsFunc(s.Homes, isHome) ||
		x.Model.HasRunOn(s.Name, n.ID) ||
		x.Model.MayRun(s.Service, n.ID) ||
		slices.ContainsFunc(x.newest[s.Name], showsUse)
}

// isForeign reports whether b is from a node that may not supply the data of its service. Releases up to ad237dbe have
// signed such backups. The labels of a lost node are unknown, so its backup counts unless the data was in use elsewhere.
func (x *Inventory) isForeign(s *Service, b *volumes.Backup) bool {
	home := x.homeOf(b)
	if i := slices.IndexFunc(x.nodes, func(n workload.Node) bool { return n.ID == home.NodeID }); i >= 0 {
		return !x.MaySupply(s, x.nodes[i])
	}
	return !b.WasUsed() && isUsedIn(b, x.newest[s.Name])
}

// isUsedIn reports whether each part of b has been in use in one of the other backups.
func isUsedIn(b *volumes.Backup, others []*volumes.Backup) bool {
	for _, p := range b.Parts {
		hasUsed := func(other *volumes.Backup) bool {
			same, _ := other.Usage(p.Data)
			return !same.UsedUntil.IsZero()
		}
		if !slices.ContainsFunc(others, hasUsed) {
			return false
		}
	}
	return true
}
