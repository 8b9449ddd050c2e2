package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// withRemedy adds the remedy to the failure of a job whose backup is suspect.
func (r *backupRun) withRemedy(j *job, err error, after func() *inventory.Inventory) error {
	if !errors.Is(err, volume.ErrSuspect) {
		return err
	}
	s := cmp.Or(after().Service(j.Service), &inventory.Service{})
	it := volume.ItemOf(s, j.item.Home)
	if moved := r.Inventory.CoverageOf(j.service, j.item); moved.Remedies.Move != nil {
		steps := moved.Remedies.Move
		if it != nil && cmp.Or(it.Left, it.Good) != nil {
			steps = steps.Say("To keep it on %s instead, with the newest backup from %s, run %s", j.Hostname, moved.MovedFrom, after().RestoreRemedy(s, it))
		}
		return volume.SuspectError{Err: err, Remedy: steps.And(volume.AcceptRemedy(j.Service))}
	}
	if it == nil || len(s.DoubtsAfter(it)) == 0 {
		return err
	}
	if steps := after().RemountRemedy(s, it); steps != nil {
		return volume.SuspectError{Err: err, Remedy: steps.And(volume.AcceptRemedy(j.Service))}
	}
	return volume.SuspectError{Err: err, Remedy: remedy.Say("The last good backup is kept").And(volume.SuspectRemedy(j.Service, after().RestoreRemedy(s, it)))}
}

// noteEarlierData asks the node whether it still has the data that the service has mounted at the last good backup.
func (r *backupRun) noteEarlierData(ctx context.Context, j *job, b *volumes.Backup) {
	good := j.item.Good
	if good == nil {
		return
	}
	n, _ := r.Node(b.NodeID)
	for _, old := range good.Parts {
		name, hasSuccessor := j.service.SuccessorOf(good, old)
		i := slices.IndexFunc(b.Doubts, func(doubt volumes.Doubt) bool { return doubt.Data == name })
		if !hasSuccessor || i < 0 {
			continue
		}
		request := node.Request{Op: node.Check, Mounts: []node.Mount{{Part: volumes.Part{Data: old.Data}, Uncovered: true}}, KeepOld: true}
		result, _ := r.Call(ctx, n, request, func(string) {}) // without an answer, the advice is a restore
		b.Doubts[i].Earlier = workload.Data{}
		if slices.Contains(result.Present, old.Data) && !old.Shared {
			b.Doubts[i].Earlier = old.Data
		}
	}
}

// inventoryAfter includes the backups that the jobs have made.
func (r *backupRun) inventoryAfter(jobs []*job) *inventory.Inventory {
	all := slices.Clone(r.Newest)
	for _, j := range jobs {
		if j.Backup != nil {
			all = append(all, j.Backup)
		}
	}
	return inventory.New(r.Inventory.Model, all)
}

// acceptedMoves returns the moves that this run accepts. Their services need not request a backup.
func (r *backupRun) acceptedMoves(s workload.Service) []workload.Move {
	if !r.Accept || !r.isNamed(s) {
		return nil
	}
	return r.Inventory.Model.Strays(s.Name)
}

// noteAcceptedMoves records them like restores, because the old tasks still show them.
func (r *backupRun) noteAcceptedMoves(runs *workload.Runs, jobs []*job) {
	for _, s := range r.Inventory.Services {
		for _, move := range r.acceptedMoves(s.Service) {
			isStored := func(j *job) bool { return j.Service == s.Name && j.Backup != nil && j.Backup.NodeID == move.NodeID }
			if !s.Requested() || slices.ContainsFunc(jobs, isStored) {
				runs.NoteRestored(s.Name, move.NodeID, r.Refreshed)
			}
		}
	}
}
