package backup

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

func isPostgres(d node.Database) bool { return d.Name == node.PostgreSQL }

// planBaseBackup switches the job to a base backup, and reports whether it could. That needs exactly one running
// task. The mounts without PostgreSQL still get a point-in-time copy.
func (j *job) planBaseBackup() bool {
	isServed := func(f node.Found) bool { return slices.ContainsFunc(j.databases[f.Data], isPostgres) }
	if !slices.ContainsFunc(j.found, isServed) || j.running != 1 || j.template.Method != workload.Pause {
		return false
	}
	j.template.Method = volumes.BaseBackup
	j.files = slices.DeleteFunc(j.files, isServed)
	for _, f := range j.postgresMounts() {
		delete(j.databases, f.Data)
	}
	j.pauseForRest()
	return true
}

// baseBackup returns the transfer for the mounts of PostgreSQL. It may pause only if they have another database or a busy file.
func (j *job) baseBackup() *transfer {
	t := newTransfer(j, volumes.BaseBackup, j.template.ShortPause, j.postgresMounts()...)
	t.request.ServiceID = j.service.ID
	t.request.Automatic = true
	t.request.MayStayLive = true
	for _, f := range j.postgresMounts() {
		if slices.ContainsFunc(f.Databases, func(d node.Database) bool { return !isPostgres(d) }) {
			t.request.MayStayLive = false
		}
	}
	return t
}

// postgresMounts returns the mounts that a base backup copies. They are not in j.files.
func (j *job) postgresMounts() []node.Found {
	if j.template.Method != volumes.BaseBackup {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(j.found), func(f node.Found) bool {
		return slices.ContainsFunc(j.files, func(other node.Found) bool { return other.Data == f.Data })
	})
}

// hasPostgresShrunk reports whether the PostgreSQL data has shrunk by more than a quarter since the last backup. It
// ignores the WAL of that backup, so that variations in its size cause no pause.
func (j *job) hasPostgresShrunk(last *volumes.Backup) bool {
	var before, now int64
	for _, f := range j.found {
		if p, _ := last.Part(f.Data); p.Database == node.PostgreSQL && !f.SearchTruncated {
			before += p.Size - p.WAL.Size
			now += f.Size
		}
	}
	return now < before*3/4
}

// explainFailure returns the error of a transfer. It marks the failure of a base backup as permanent, because a
// retry would begin with a pause.
func (j *job) explainFailure(t *transfer) error {
	if t.err == nil || t.request.Method != volumes.BaseBackup {
		return t.err
	}
	return fmt.Errorf("%w, which is %s, and the base backup of PostgreSQL has failed: %w. You can also set a dump command, or allow a longer pause with %s",
		ErrTooLargeToPause, units.DescribeDuration(j.template.ShortPause), t.err, j.longerPause)
}
