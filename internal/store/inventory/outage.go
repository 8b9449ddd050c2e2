package inventory

import (
	"cmp"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// IsDown extends Model.IsDown to a server that has exited with 0, as it does at a reboot. Swarm takes that for finished
// work unless the restart condition is "any". stopped is as in a NodeReport.
func (x *Inventory) IsDown(service string, stopped []string) bool {
	return x.Model.IsDown(service) || x.hasServerExited(service, stopped)
}

func (x *Inventory) hasServerExited(service string, stopped []string) bool {
	return x.Model.HasServed(service, stopped) || slices.ContainsFunc(x.NewestGood(service), func(b *volumes.Backup) bool {
		return slices.ContainsFunc(b.Parts, func(p volumes.Part) bool {
			hasServer := p.Database != "" && p.Database != volumes.SQLite
			return hasServer && x.Model.WasLastServer(service, b.NodeID, p.Data)
		})
	})
}

// CauseOf returns why a service lacks tasks. The backups show where its data is, because failures soon push the last
// working task out of Swarm's history.
func (x *Inventory) CauseOf(service string) workload.Cause {
	return x.Model.CauseOf(service, x.DataNodesOf(service))
}

// DataNodesOf returns the IDs of the nodes on which the good backups of a service were made, or were restored since.
// It leaves out the nodes with older copies, if the tasks show that the service has gone on elsewhere.
func (x *Inventory) DataNodesOf(service string) []string {
	s := cmp.Or(x.Service(service), &Service{})
	var current, all []string
	for _, it := range s.Items {
		it = x.asSettled(s, it)
		good := cmp.Or(it.Left, it.Good)
		if good == nil {
			continue
		}
		id := good.NodeID // a host that was installed again inherits the backups by its name, but not the data
		if it.isSettled {
			id = it.NodeID
		}
		all = append(all, id)
		if len(it.InUse) > 0 {
			current = append(current, id)
		}
	}
	if len(current) > 0 {
		return slices.Compact(current)
	}
	return all
}

func (x *Inventory) addFailingCause(c *Coverage) {
	if c.Remedies.Failing != nil {
		cause := x.CauseOf(c.Service)
		c.Remedies.Reason, c.Remedies.Cause = cause.Reason, cause.Remedy
	}
}
