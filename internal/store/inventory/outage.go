package inventory

import (
	"cmp"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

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
