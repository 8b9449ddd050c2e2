package recover

import (
	"context"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// dataFinder is a DataRestorer that can ask a node of a swarm with a quorum for the data of an old node.
type dataFinder interface {
	// FindData reports for each piece whether the node has it. It omits a piece if that is not known.
	FindData(ctx context.Context, oldID, nodeID string, data []workload.Data) map[workload.Data]bool
}

// askSuccessors looks for the data of each old node whose host has joined again, unless the operator has named a host for it.
func (e *Evidence) askSuccessors(ctx context.Context, restorer DataRestorer, needs map[string][]workload.Requirement) {
	finder, canAsk := restorer.(dataFinder)
	if !canAsk || e.Serving == nil || e.Rewind != nil {
		return
	}
	for _, old := range e.Serving.Nodes {
		to := rejoinedAs(e.Serving.Nodes, old)
		isInspected := slices.ContainsFunc(e.Hosts, func(h HostNeeds) bool { return h.NodeID == old.ID })
		local := slices.DeleteFunc(slices.Clone(needs[old.ID]), func(r workload.Requirement) bool { return r.Kind == workload.Image })
		local = withoutShareVolumes(e.services, local, e.mayHaveLostShare)
		if old.Down && to.ID != "" && !isInspected && len(local) > 0 {
			e.Hosts = append(e.Hosts, askSuccessor(ctx, finder, old, to, local))
		}
	}
}

func askSuccessor(ctx context.Context, finder dataFinder, old, to Node, needs []workload.Requirement) HostNeeds {
	var data []workload.Data
	for _, r := range needs {
		if !slices.Contains(data, r.Data) {
			data = append(data, r.Data)
		}
	}
	found := finder.FindData(ctx, old.ID, to.ID, data)
	h := HostNeeds{NodeID: old.ID, Name: to.Hostname}
	for _, r := range needs {
		switch has, isKnown := found[r.Data]; {
		case !isKnown:
			h.Unchecked = append(h.Unchecked, r)
		case !has:
			h.Missing = append(h.Missing, r)
		}
	}
	return h
}
