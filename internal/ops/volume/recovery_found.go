package volume

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// foundProblems reports the files that a host had before the recovery, and that are not the old ones. The installer of a
// platform creates an empty database under the old name, for example. A problem lasts until the operator has restored the
// backup, or has accepted these files.
func (r *recoveryRun) foundProblems(ctx context.Context, p *recovery.Plan, nodeIDs map[string]string) (problems []recovery.Problem) {
	for _, found := range p.Services.Found {
		if problem, exists := r.checkFound(ctx, found, nodeIDs[found.Backup.NodeID]); exists {
			problems = append(problems, problem)
		}
	}
	return problems
}

func (r *recoveryRun) checkFound(ctx context.Context, found recovery.FoundData, nodeID string) (_ recovery.Problem, exists bool) {
	s := r.inventory.Service(found.Backup.Service)
	n, isMember := r.node(nodeID)
	b := r.index.Find(ctx, found.Backup.Name)
	if s == nil || !isMember || b == nil || wasAccepted(s, found.Backup, n.ID) {
		return recovery.Problem{}, false
	}

	request := node.Request{Op: node.Check, ServiceID: s.ID, ExcludeFiles: b.ExcludedFiles, KeepOld: true}
	for _, part := range b.Parts {
		if slices.Contains(found.Data, part.Data) {
			m := r.mountFor(s, part, false)
			m.Uncovered = true
			request.Mounts = append(request.Mounts, m)
		}
	}
	result, err := r.call(ctx, n, request, func(string) {})
	if err != nil {
		r.Progress(fmt.Sprintf("warning: service %s keeps the files on %s, which were not compared with its backup: %v", s.Name, n.Name(), err))
		return recovery.Problem{}, false
	}

	var others []workload.Data
	var reasons []string
	for _, now := range result.Measured {
		if reason := s.WhyOtherFiles(b, n.ID, now); reason != "" {
			others = append(others, now.Data)
			reasons = append(reasons, reason)
		}
	}
	slices.Sort(reasons)
	home, _ := homeOn(s, n.ID, b.NodeID)
	return recovery.Problem{
		Service: s.Name,
		Reason: fmt.Sprintf("Its backup was not restored, because %s already had files. Unless you have copied them there, they are not its data: %s.",
			n.Name(), strings.Join(reasons, "; ")),
		Remedy: replaceAdvice(r.inventory.RestoreOf(s, home, b, others), n.Name()) + acceptAdvice(s.Name) + " Then repeat this command.",
	}, len(others) > 0
}
