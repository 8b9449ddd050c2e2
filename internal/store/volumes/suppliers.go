package volumes

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// MaySupply reports whether the files on a node may count as the data of a service. The service must have run there,
// or be allowed to. Otherwise any node could supply its data with a volume of the same name.
func (x *Inventory) MaySupply(s *Service, n workload.Node) bool {
	home := workload.Home{NodeID: n.ID, Hostname: n.Name()}
	isHome := func(h workload.Home) bool { return h.NodeID == n.ID }
	showsUse := func(b *Backup) bool { return b.WasUsed() && (b.NodeID == n.ID || x.IsPredecessor(b, home)) }
	return s.IsIncluded() ||
		slices.ContainsFunc(s.Homes, isHome) ||
		x.Model.HasRunOn(s.Name, n.ID) ||
		x.Model.MayRun(s.Service, n.ID) ||
		slices.ContainsFunc(x.newest[s.Name], showsUse)
}

// isForeign reports whether b is from a node that may not supply the data of its service. Releases up to ad237dbe have
// signed such backups. The labels of a lost node are unknown, so its backup counts unless the data was in use elsewhere.
func (x *Inventory) isForeign(s *Service, b *Backup) bool {
	home := x.homeOf(b)
	if i := slices.IndexFunc(x.nodes, func(n workload.Node) bool { return n.ID == home.NodeID }); i >= 0 {
		return !x.MaySupply(s, x.nodes[i])
	}
	return !b.WasUsed() && b.isUsedIn(x.newest[s.Name])
}

// LastUse returns the start of the last backup at which a task used some of the data on the node of b. It is zero if
// none is known to have used it.
func (b *Backup) LastUse() (last time.Time) {
	if len(b.Parts) == 0 {
		return b.Started
	}
	for _, p := range b.Parts {
		if p, _ = b.usage(p.Data); p.UsedUntil.After(last) {
			last = p.UsedUntil
		}
	}
	return last
}

// WasUsed is false if the node only had files under the names of the service's data.
func (b *Backup) WasUsed() bool { return !b.LastUse().IsZero() }

// isUsedIn reports whether each part of b has been in use in one of the other backups.
func (b *Backup) isUsedIn(others []*Backup) bool {
	for _, p := range b.Parts {
		hasUsed := func(other *Backup) bool {
			same, _ := other.usage(p.Data)
			return !same.UsedUntil.IsZero()
		}
		if !slices.ContainsFunc(others, hasUsed) {
			return false
		}
	}
	return true
}
