package inventory

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// describeRivals returns a clause if more tasks write to a part than it has database servers, or "". The lock file of a server
// has its process ID, which keeps no server in another container out.
func (x *Inventory) describeRivals(s *Service, nodeID string, p volumes.Part, verb string) string {
	if len(p.Servers) == 0 || !s.compares(p) {
		return ""
	}
	tasks := x.Model.CompetingTasks(s.Name, nodeID, p.Data)
	if len(tasks) <= len(p.Servers) {
		return ""
	}
	count := len(tasks)
	return fmt.Sprintf("%d tasks of %s %s to the directory of one database server in %s", count, words.List(slices.Compact(tasks)), verb, p.Data)
}

// DoubtRivals makes a new backup suspect if several servers have written one directory.
func (x *Inventory) DoubtRivals(s *Service, b *volumes.Backup) {
	for _, p := range b.Parts {
		if text := x.describeRivals(s, b.NodeID, p, "wrote"); text != "" && !isAnyAbout(b.Doubts, p.Data) {
			b.AddDoubts(b.NodeID, volumes.Doubt{Kind: volumes.Unverified, Data: p.Data, Text: text})
		}
	}
}
