package backup

import (
	"context"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// maxTasksAge keeps a run with many services from listing all tasks for each of them.
const maxTasksAge = 10 * time.Second

// noteFailing records whether the tasks of the service are failing.
func (r *backupRun) noteFailing(ctx context.Context, j *job, b *volumes.Backup) {
	if b.Method == workload.Save {
		return
	}
	r.indexMutex.Lock()
	defer r.indexMutex.Unlock()
	j.service.NoteFailing(j.item, b, r.currentTasks(ctx), func() []*volumes.Backup {
		all, _ := r.Index.All(ctx, j.Service) // an unreadable record must not fail the backup
		return all
	})
}

// currentTasks lists the tasks again, because a service may begin to fail during a long run. After an error, it returns
// the previous list.
func (r *backupRun) currentTasks(ctx context.Context) *workload.Model {
	if r.tasks == nil {
		r.tasks = r.Inventory.Model
		r.tasksRead = r.Refreshed
	}
	if time.Since(r.tasksRead) > maxTasksAge {
		if now, err := r.Editor.Workloads(ctx); err == nil {
			r.tasks = workload.New(now)
		}
		r.tasksRead = time.Now()
	}
	return r.tasks
}

// namedBeforeFailures returns the names of the backups to which others refer as the last before their tasks failed.
func namedBeforeFailures(all []*volumes.Backup) map[string]bool {
	names := map[string]bool{}
	for _, b := range all {
		if b.Failing != nil {
			names[b.Failing.Before.Name] = true
		}
	}
	return names
}
