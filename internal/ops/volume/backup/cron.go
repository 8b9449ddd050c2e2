package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// No manager can reach the files of another one without an agent. So cron starts a run on each of them, and the runs divide
// the nodes. `swarmdr status`, which cron runs too, reports the data that none has backed up.

// scope is the nodes that a run backs up.
type scope int

const (
	allNodes scope = iota
	// reachableNodes are all but the other managers without an agent.
	reachableNodes
	ownNode
)

var errOtherRun = errors.New("the run of another manager backs up that node")

// backUpInTurn is backUp on a manager that uses cron.
func backUpInTurn(ctx context.Context, s *volume.Swarm, o Options, begun time.Time) ([]*Outcome, error) {
	o.scope = reachableNodes
	if len(o.Services) == 0 {
		o.scope = claimScope(ctx, s, begun)
		defer awaitRunTurn(ctx, s, o.Progress)()
	}
	if err := s.Refresh(ctx); err != nil {
		return nil, err
	}
	return RunIn(ctx, s, o)
}

// claimScope gives the nodes with agents to the first of the runs that have begun in one minute.
func claimScope(ctx context.Context, s *volume.Swarm, begun time.Time) scope {
	client, err := s.Host.Engine()
	if err != nil {
		return reachableNodes
	}
	_, owner, err := lease.Claim(ctx, client, "cron-volumes", begun.Truncate(time.Minute), s.Self.NodeID)
	if err != nil || owner == s.Self.NodeID { // a second backup is better than none
		return reachableNodes
	}
	return ownNode
}

// awaitRunTurn lets the runs of the managers follow each other, because overlapping runs cannot count the records of a
// store. They are safe otherwise, so a run that gets no turn goes on without it.
func awaitRunTurn(ctx context.Context, s *volume.Swarm, progress func(string)) (release func()) {
	const maxWait = time.Hour
	if s.Inventory.Model.Policy().Runs.Turn != "" {
		progress("waiting for the run of another manager")
	}
	t := turn{manager: s.Manager, name: rand.Text(), holder: func(r *workload.Runs) *string { return &r.Turn }}
	waiting, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	if t.take(waiting) != nil {
		return func() {}
	}

	keeping, stop := context.WithCancel(ctx)
	var renewal sync.WaitGroup
	renewal.Go(func() { _ = t.keep(keeping, time.Now()) })
	return func() {
		stop()
		renewal.Wait()
		t.release(ctx)
	}
}

// leaveNodes marks the surveys of the nodes outside the run's scope.
func (r *backupRun) leaveNodes(surveys map[string]*survey) {
	r.left = nil
	for _, n := range r.Nodes {
		if v := surveys[n.ID]; r.isOutOfScope(n, v) {
			*v = survey{err: errOtherRun}
			r.left = append(r.left, n.Name())
		}
	}
}

func (r *backupRun) isOutOfScope(n workload.Node, v *survey) bool {
	if r.scope == allNodes || n.ID == r.Self.NodeID {
		return false
	}
	if r.scope == ownNode {
		return true
	}
	return n.Manager && (!v.asked || errors.Is(v.err, volume.ErrNoAgent))
}

// withoutLeftJobs fails if nothing remains of a service that the operator has named.
func (r *backupRun) withoutLeftJobs(jobs []*job) (own []*job, failed error) {
	hosts := map[string][]string{}
	for _, j := range jobs {
		if errors.Is(j.err, errOtherRun) {
			hosts[j.Service] = append(hosts[j.Service], j.Hostname)
		} else {
			own = append(own, j)
		}
	}

	for _, s := range r.Inventory.Services {
		if len(hosts[s.Name]) == 0 {
			continue
		}
		text := fmt.Sprintf("this run does not back up %s", volume.Describe(s.Name, words.List(hosts[s.Name])))
		if r.scope == ownNode {
			r.Progress(text + ", because another manager has begun a run in the same minute")
			continue
		}
		text += ", where no agent runs. To back it up now, run the same command there"
		hasOwnJob := slices.ContainsFunc(own, func(j *job) bool { return j.Service == s.Name })
		if len(r.Services) > 0 && !hasOwnJob {
			failed = errors.Join(failed, errors.New(text))
		} else {
			r.Progress(text)
		}
	}
	return own, failed
}

// isLeft reports whether only the run of another manager can remove a backup.
func (r *backupRun) isLeft(b *volumes.Backup) bool { return slices.Contains(r.left, b.Hostname) }

// isLeftFailure reports whether only the run of another manager can end a failure.
func (r *backupRun) isLeftFailure(f workload.Failure) bool {
	return slices.ContainsFunc(r.left, f.IsOn)
}
