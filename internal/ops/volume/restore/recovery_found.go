package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// foundData is the data of a service that a node had before the recovery.
type foundData struct {
	service *inventory.Service
	node    workload.Node
	backup  *volumes.Backup
	data    []workload.Data
}

// foundProblems reports the files that a host had before the recovery, unless they are known to be the old ones. The installer of a
// platform creates an empty database under the old name, for example. A problem lasts until the operator has restored the
// backup, or has accepted these files.
func (r *recoveryRun) foundProblems(ctx context.Context, p *recovery.Plan, nodeIDs map[string]string) (problems []recovery.Problem) {
	var survivors []workload.RestoredMount
	for _, planned := range p.Services.Found {
		f := r.resolveFound(ctx, planned, cmp.Or(nodeIDs[planned.Backup.NodeID], planned.Backup.NodeID))
		if len(f.data) == 0 {
			continue
		}
		all, err := r.lookAtFound(ctx, f)
		others := map[workload.Data]string{}
		for _, now := range all {
			if reason := f.service.WhyOtherFiles(f.backup, f.node.ID, now); reason != "" {
				others[now.Data] = reason
			} else if now.IsMeasured && (now.Equals(f.backup) || !f.isInDoubt()) {
				survivors = append(survivors, f.noteOf(now))
			}
		}
		if len(others) > 0 {
			problems = append(problems, r.foundProblem(f, others, err))
		}
	}
	r.noteSurvivors(ctx, survivors)
	return problems
}

// resolveFound leaves out the data that needs no look.
func (r *recoveryRun) resolveFound(ctx context.Context, planned recovery.FoundData, nodeID string) foundData {
	s := r.Inventory.Service(planned.Backup.Service)
	n, isMember := r.Node(nodeID)
	if s == nil || !isMember || wasAccepted(s, planned.Backup, n.ID) {
		return foundData{}
	}
	b := r.Index.Find(ctx, planned.Backup.Name)
	if it := volume.ItemOf(s, workload.Home{NodeID: n.ID}); b == nil && it != nil { // without the kit, the plan names no backup
		b = it.Good
	}
	if b == nil {
		return foundData{}
	}
	data := slices.DeleteFunc(slices.Clone(planned.Data), func(d workload.Data) bool { return !s.NeedsEvidence(b, n.ID, d) })
	return foundData{s, n, b, data}
}

// lookAtFound returns all data of f, even with an error.
func (r *recoveryRun) lookAtFound(ctx context.Context, f foundData) (all []inventory.FoundFiles, err error) {
	request := node.Request{Op: node.Check, ServiceID: f.service.ID, ExcludeFiles: f.backup.ExcludedFiles, KeepOld: true}
	for _, d := range f.data {
		m := r.mountFor(f.service, f.backup.CopyOf(d).Part, false)
		m.Uncovered = true
		request.Mounts = append(request.Mounts, m)
	}
	result, err := r.Call(ctx, f.node, request, func(string) {})

	for _, d := range f.data {
		var now inventory.FoundFiles
		now.Part, now.IsMeasured = find.First(result.Measured, func(p volumes.Part) bool { return p.Data == d })
		now.Data = d
		if err == nil && !slices.Contains(result.Present, d) {
			now.IsMeasured = true
		}
		if origin, isKnown := find.First(result.Origins, func(o node.Origin) bool { return o.Data == d }); isKnown {
			now.FileSystem = origin.FileSystem
			now.Created = origin.Created
			now.Rearranged = origin.Rearranged
			now.HasSameContents = !now.Equals(f.backup) && r.hasDigest(ctx, f.backup, origin)
		}
		all = append(all, now)
	}
	return all, err
}

// hasDigest reports whether a backup has the files of an origin. It is false if the backup cannot be read.
func (r *recoveryRun) hasDigest(ctx context.Context, b *volumes.Backup, origin node.Origin) bool {
	if origin.Digest == "" {
		return false
	}
	repository, err := r.Open(ctx, r.Host, r.Index, b)
	if err != nil {
		return false
	}
	digest, err := b.CopyOf(origin.Data).ReadDigest(ctx, repository)
	return err == nil && digest == origin.Digest
}

// foundProblem takes the reason for each mount that is in doubt, and the error of the look.
func (r *recoveryRun) foundProblem(f foundData, reasons map[workload.Data]string, err error) recovery.Problem {
	var others []workload.Data
	var clauses []string
	for _, d := range f.data {
		if reasons[d] != "" {
			others = append(others, d)
			clauses = append(clauses, reasons[d])
		}
	}
	home, _ := homeOn(f.service, f.node.ID, f.backup.NodeID)
	reason := fmt.Sprintf("The run has left some of its mounts on %s as they were. They may not have its data: %s", f.node.Name(), strings.Join(clauses, "; "))
	remedy := "Look at these files first: if they have survived on a disk or you have copied them, they may be newer than the backup. " +
		replaceAdvice(r.Inventory.RestoreOf(f.service, home, f.backup, others), f.node.Name()) + acceptAdvice(f.service.Name) + " Then repeat this command."
	if err != nil {
		reason += ": " + strings.ReplaceAll(err.Error(), "\n", "; ")
		remedy = "If you can correct that error, repeat this command. " + remedy
	}
	return recovery.Problem{Service: f.service.Name, Reason: reason + ".", Remedy: remedy}
}

// isInDoubt reports whether the newest backup is suspect. The old directory does not end that.
func (f foundData) isInDoubt() bool {
	it := volume.ItemOf(f.service, workload.Home{NodeID: f.node.ID})
	return it != nil && len(f.service.DoubtsAfter(it)) > 0
}

func (f foundData) noteOf(now inventory.FoundFiles) workload.RestoredMount {
	at := workload.Placed{Service: f.service.Name, NodeID: f.node.ID}
	return workload.RestoredMount{Placed: at, Data: now.Data, At: time.Now().UTC(), FoundOn: now.FileSystem}
}

// noteSurvivors keeps the status and the next backup from doubting what the recovery has verified.
func (r *recoveryRun) noteSurvivors(ctx context.Context, notes []workload.RestoredMount) {
	if len(notes) == 0 {
		return
	}
	_, err := r.Manager.EditPolicy(ctx, func(p *workload.Policy) error {
		for _, note := range notes {
			p.Runs.AddRestoredMount(note)
		}
		return nil
	})
	if err != nil {
		r.Progress(fmt.Sprintf("warning: the next backup may doubt the files that the hosts had already: %v", err))
	}
}
