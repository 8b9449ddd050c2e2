package backup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

// The swarm keeps a failure in an object of its raft log, so the notes are limited.
const (
	maxNotes     = 200
	maxNoteBytes = 1200
)

// mayBeStarting reports whether a database has a task so new that it may refuse logins for now. The agent then tries again.
func (r *backupRun) mayBeStarting(service string) bool {
	const startTime = 5 * time.Minute
	return !r.Inventory.Model.IsSteady(service, r.Now().Add(-startTime))
}

// noteRun stores in the swarm the results that no backup record shows, so that all managers can report them.
// hasExpired means that the retention has not failed.
func (r *backupRun) noteRun(ctx context.Context, jobs []*job, surveys map[string]*survey, hasExpired bool) error {
	if ctx.Err() != nil {
		return nil //nolint:nilerr // the jobs report the interruption
	}
	failures := map[string]workload.Failure{}
	for _, j := range jobs {
		// A backup of the other mounts must not hide a pause that has failed, or the agent would repeat that pause.
		hasReplacedPause := j.template.BuiltInDump != "" || j.template.Method == volumes.BaseBackup
		failedAfterPause := hasReplacedPause && j.Backup == nil
		err := j.incompleteness()
		isLasting := errors.Is(err, ErrTooLargeToPause) || errors.Is(err, node.ErrPauseTooLong) || failedAfterPause
		if err != nil && (j.err != nil || isLasting) && j.service.Policy != nil {
			isLasting = isLasting && (!failedAfterPause || !r.mayBeStarting(j.Service))
			failure := j.describeFailure(err)
			failure.Lasting = isLasting || failures[j.Service].Lasting
			failures[j.Service] = failure
		}
	}
	isCovered := func(name string) bool {
		return len(r.Services) == 0 || slices.Contains(r.Services, workload.ParseSubject(name).Owner())
	}
	_, err := r.Manager.EditPolicy(ctx, func(p *workload.Policy) error {
		all := maps.Collect(maps.All(p.Runs.Failures))
		maps.DeleteFunc(all, func(name string, f workload.Failure) bool { return isCovered(name) && !r.isLeftFailure(f) })
		for _, name := range slices.Sorted(maps.Keys(failures))[:min(len(failures), maxNotes)] {
			failure := failures[name]
			if earlier, hasFailed := p.Runs.Failures[name]; hasFailed {
				failure.Retries = earlier.Retries + 1
			}
			all[name] = failure
		}
		p.Runs.Failures = all
		r.noteAcceptedMoves(&p.Runs, jobs)
		p.Runs.AcceptMounts(func(note workload.OpenMount) bool { return r.accepts(note, surveys[note.NodeID], jobs) })
		p.Runs.Servers = r.Inventory.Model.ServingTasks()
		r.CountRecords(&p.Runs, backupsByStore(jobs))
		if len(jobs)+len(r.ToRemove) > 0 {
			p.Runs.Ended = time.Now().UTC()
		}
		if len(r.Services) == 0 && len(r.stores) > 0 {
			p.Runs.Removed = r.removed()
		}
		if len(r.Services) == 0 && len(r.stores) > 0 && hasExpired {
			p.Runs.Accounted = time.Now().UTC()
		}
		if !hasExpired { // a run that postponed the retention would end the alarm
			p.Runs.Expired = time.Time{}
		} else if r.hasExpiredAll {
			p.Runs.Expired = time.Now().UTC()
		}
		p.Runs.Unsearched = slices.Sorted(slices.Values(append(slices.DeleteFunc(p.Runs.Unsearched, isCovered), r.unsearched...)))
		p.Runs.WithoutData = slices.Sorted(slices.Values(append(slices.DeleteFunc(p.Runs.WithoutData, isCovered), r.withoutData...)))
		if p.Volumes == workload.AllData {
			p.Runs.Outside = r.outside(p.Runs.Outside, surveys)
		}
		return nil
	})
	return err
}

// accepts reports whether the operator has named the service of an open mount, and the backup on its node has not failed.
// A node without the data has nothing to back up. The survey is nil for a node that was removed.
func (r *backupRun) accepts(note workload.OpenMount, v *survey, jobs []*job) bool {
	s := r.Inventory.Service(note.Service)
	if !r.Accept || s == nil || !r.isNamed(s.Service) {
		return false
	}
	if v != nil && v.err != nil {
		return false
	}
	return !slices.ContainsFunc(jobs, func(j *job) bool {
		return j.Service == note.Service && len(j.found) > 0 && j.item.NodeID == note.NodeID && j.err != nil && j.Backup == nil
	})
}

func (j *job) describeFailure(err error) workload.Failure {
	f := workload.Failure{At: time.Now().UTC(), Error: j.note(err.Error(), maxNoteBytes), Kind: errkind.Of(err), Hostname: j.Hostname}
	if engine.CommandOutput(j.err) != "" {
		f.Error += ". To see its error output, run `swarmdr volume backup " + j.Service + "` on a terminal"
	}
	if full, ok := errors.AsType[fullStoreError](err); ok {
		f.Problem = j.note(full.withoutAdvice(), maxNoteBytes/2)
	}
	return f
}

// note returns a text about the job on one line.
func (j *job) note(text string, maxBytes int) string {
	text = strings.ReplaceAll(text, "\n", "; ")
	if j.Hostname != "" {
		text = "on " + j.Hostname + ", " + text
	}
	return strings.ToValidUTF8(text[:min(len(text), maxBytes)], "")
}

// removed returns the services of which only backups are left, each with the time at which a run first noticed that.
// Only the expiry needs it.
func (r *backupRun) removed() map[string]time.Time {
	all := map[string]time.Time{}
	for _, b := range r.Newest {
		if name := b.Subject().Name; r.Host.Config.Volumes.ExpireRemoved > 0 && r.Inventory.IsRemoved(b) && len(all) < maxNotes {
			all[name] = cmp.Or(r.Inventory.Model.Policy().Runs.Removed[name], r.Now().UTC())
		}
	}
	return all
}

// outside lists the containers that run outside the swarm. It keeps the earlier entries for the nodes that this run
// has not asked, or whose survey failed.
func (r *backupRun) outside(earlier []string, surveys map[string]*survey) (all []string) {
	for _, n := range r.Nodes {
		v := surveys[n.ID]
		suffix := " on " + n.Name() // managers of all releases store and read this format
		for _, old := range earlier {
			if strings.HasSuffix(old, suffix) && (!v.asked || v.err != nil) {
				all = append(all, old)
			}
		}
		for _, c := range v.Outside {
			if !r.Inventory.Model.Policy().Excludes("container", c.Name) {
				all = append(all, c.Name+suffix)
			}
		}
	}
	slices.Sort(all)
	return all[:min(len(all), maxNotes)]
}

// backupsByStore returns the backups that the jobs have made, by the URL of each store that has them.
func backupsByStore(jobs []*job) map[string][]*volumes.Backup {
	all := map[string][]*volumes.Backup{}
	for _, j := range jobs {
		if j.Backup == nil {
			continue
		}
		for _, store := range j.Stores {
			all[store] = append(all[store], j.Backup)
		}
	}
	return all
}
