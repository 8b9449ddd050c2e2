package health

import (
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

const (
	// QueueTimeout is how long new data or a new image may wait for an agent before that is a warning.
	QueueTimeout = 30 * time.Minute
	// startTimeout applies instead until all tasks run, because the agents wait for that.
	startTimeout = 2 * time.Minute
	// maxClockSkew keeps a deployment that is dated in the future from extending these timeouts.
	maxClockSkew = time.Minute
)

// findQueued sets QueuedUntil.
func (a *assessment) findQueued() {
	specs := map[string]workload.Service{}
	for _, s := range a.inventory.Model.Services() {
		specs[s.Name] = s
	}
	a.QueuedUntil = map[string]time.Time{}
	for _, v := range a.Protection {
		if until := a.queuedUntil(v, specs[v.Service]); !until.IsZero() {
			a.QueuedUntil[v.Service] = until
		}
	}
}

// queuedUntil returns the zero time unless a first backup is all that the service lacks, and nothing is known to prevent it.
func (a *assessment) queuedUntil(v Protection, spec workload.Service) (until time.Time) {
	model := a.inventory.Model
	if _, isHeld := spec.Hold(); isHeld || !slices.Contains(a.Healing, v.Service) || !a.canBackUp(model.NodesOf(v.Service)) {
		return time.Time{}
	}
	timeout := startTimeout
	if model.IsSteady(v.Service, a.At.Add(maxClockSkew)) {
		timeout = QueueTimeout
	}
	for _, n := range v.Needs {
		if _, hasFailed := a.policy.Runs.Failures[n.Subject.String()]; hasFailed {
			return time.Time{}
		}
		if n.State == Protected || n.State == Excluded || n.IsJudgedElsewhere {
			continue
		}
		since := a.neededSince(n, spec)
		if !n.Due || !n.IsFirst || since.Sub(a.At) > maxClockSkew {
			return time.Time{}
		}
		if end := since.Add(timeout); until.IsZero() || end.Before(until) {
			until = end
		}
	}
	return until
}

// neededSince returns when a need may have begun. An update does not count for a service whose data has never had a backup.
func (a *assessment) neededSince(n inventory.Need, spec workload.Service) time.Time {
	times := []time.Time{a.policy.Created, spec.Created}
	if n.Subject.Kind == workload.ImageSubject || n.Backup != nil {
		times = append(times, spec.UpdateStarted)
	}
	return slices.MaxFunc(times, time.Time.Compare)
}

// Queued returns the sorted names of the services that an agent or cron is about to back up. They are not protected yet,
// but need no command.
func (r *Report) Queued() (services []string) {
	if r.Data == nil || !r.Quorum.HasQuorum || r.SnapshotsError != "" || !r.backsUpVolumes() {
		return nil
	}
	for name, until := range r.Data.QueuedUntil {
		if r.Scheduler == ByCron { // it makes no backup between its runs
			until = until.Add(r.Data.interval(name, r.Schedules))
		}
		if r.At.Before(until) {
			services = append(services, name)
		}
	}
	slices.Sort(services)
	return services
}

// backsUpVolumes reports whether backups of volumes are known to be scheduled, and have not failed.
func (r *Report) backsUpVolumes() bool {
	return r.Scheduler != ByOperator && slices.ContainsFunc(r.Schedules, func(s Schedule) bool {
		return strings.HasPrefix(s.Command, "volume backup") && s.Failures == 0
	})
}

// withoutQueued removes the warnings that the queued services have no backup.
func withoutQueued(all quorum.Findings, queued []string) quorum.Findings {
	return slices.DeleteFunc(slices.Clone(all), func(f quorum.Finding) bool {
		lacksBackup := f.Code == quorum.CodeNoDataBackup || f.Code == quorum.CodeNoImageBackup
		return lacksBackup && slices.Contains(queued, f.Subject)
	})
}

// queuedAdvice returns the one finding that replaces those warnings.
func (r *Report) queuedAdvice(queued []string) (all quorum.Findings) {
	if len(queued) == 0 {
		return nil
	}
	maker := "an agent makes automatically"
	if r.Scheduler == ByCron {
		maker = "cron makes in its next run"
	}
	all.AddFor("", quorum.StatusOK, quorum.CodeNoDataBackup, "", "%s %s waiting for a backup, which %s",
		listServices(queued), words.Plural(len(queued), "is", "are"), maker).
		Explain("Nothing to do")
	return all
}
