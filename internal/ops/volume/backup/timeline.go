package backup

import (
	"context"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// noteMachines notices a node that has moved to another machine.
func (r *backupRun) noteMachines(surveys map[string]*survey) {
	found := map[string]string{}
	for id, v := range surveys {
		found[id] = v.Machine
	}
	r.Machines = r.Machines.With(r.Inventory.Model.Lineage().Own().ID, r.Nodes, found, time.Now())
}

// logRun adds a run to the swarm's log. If that fails, its backups belong to every copy of the swarm.
func (r *backupRun) logRun(ctx context.Context) {
	var log workload.RunLog
	_, err := r.Manager.EditPolicy(ctx, func(p *workload.Policy) error {
		log = p.Runs.Log.With(r.Inventory.Model.Lineage().Own().ID, r.id, time.Now())
		p.Runs.Log = log
		p.Runs.Machines = r.Machines
		return nil
	})
	if err == nil { // noteRun reports a policy that cannot be changed
		r.Runs = log
		r.runLog = log
	}
}
