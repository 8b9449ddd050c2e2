package backup

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// ErrTooLargeToPause means that a database has no safe method that needs no decision of the operator.
var ErrTooLargeToPause = errors.New("its database cannot be copied within the limit of the pause")

// pauseKind is the reason for which a job may pause its service.
type pauseKind int

const (
	noPause pauseKind = iota
	// pauseIfShort keeps a live copy if nothing fits into the pause. The job has no recognized database.
	pauseIfShort
	// pauseForDatabase continues with avoidPause in that case.
	pauseForDatabase
	// pauseByLabel has no fallback.
	pauseByLabel
)

// pauseForRest chooses the pause for the files that a base backup or a built-in dump does not cover.
func (j *job) pauseForRest() {
	j.pause = pauseIfShort
	if len(j.allDatabases()) > 0 {
		j.pause = pauseForDatabase
	}
}

// enableRedisLog is the advice for enabling the append-only file. It changes the running server first, because
// Redis ignores dump.rdb if it starts with an append-only file enabled.
const enableRedisLog = "To change that, first run `redis-cli config set appendonly yes` in its container. " +
	"Wait until `redis-cli info persistence` shows aof_rewrite_in_progress:0, and only then add `--appendonly yes` to the service's command. " +
	"With that option alone, Redis starts empty."

// checkSearch refuses a backup that could copy a database live, because the node could not recognize it.
func (j *job) checkSearch() error {
	if !j.service.Policy.Automatic && j.service.Policy.Method == workload.Pause {
		return nil
	}
	for _, f := range j.found {
		if u, found := find.First(f.Unread, func(u node.Unread) bool { return !workload.MatchesFile(j.template.ExcludedFiles, u.Path) }); found {
			return fmt.Errorf("search %s for databases: %s", f.Data, u.Error)
		}
		if f.SearchTruncated && j.service.Policy.Automatic {
			j.warnf("Only a part of %s was searched for databases, because it has too many files. If the rest has one, set the label %s=true.", f.Data, workload.PauseLabel)
		}
	}
	return nil
}

// findDatabases notes the databases that the job itself must keep consistent.
func (r *backupRun) findDatabases(j *job) {
	j.databases = map[workload.Data][]node.Database{}
	for i, f := range j.found {
		f.Databases = slices.DeleteFunc(slices.Clone(f.Databases), func(d node.Database) bool {
			return d.Path != "." && workload.MatchesFile(j.template.ExcludedFiles, d.Path)
		})
		j.found[i] = f
		for _, d := range f.Databases {
			if !r.belongsToOther(j, f, d) {
				j.databases[f.Data] = append(j.databases[f.Data], d)
			}
		}
		if f.SavedRedis && len(f.Databases) == 0 {
			j.warnf("Redis keeps no append-only file in %s, so the backup has only what it had last saved. %s", f.Data, enableRedisLog)
		}
	}
}

// belongsToOther reports whether the backups of another service have a consistent copy of the database. That service
// writes to it, and has mounted it more closely, or is the only writer, or has a method in its labels.
func (r *backupRun) belongsToOther(j *job, f node.Found, d node.Database) bool {
	database := f.Data
	if f.Kind == workload.Bind {
		database.Source = path.Join(f.Source, d.Path)
	}
	own := r.Inventory.Model.PlaceOf(j.Service, j.item.NodeID, f.Data)
	inner := r.Inventory.Model.PlaceOf(j.Service, j.item.NodeID, database)
	return slices.ContainsFunc(r.Inventory.Services, func(s *inventory.Service) bool {
		it := volume.ItemOf(s, j.item.Home)
		if it == nil && f.Share != "" && len(s.Items) > 0 {
			it = s.Items[0]
		}
		if s == j.service || it == nil || s.Policy == nil {
			return false
		}
		if !s.Policy.Automatic && s.Policy.Method == workload.Live {
			return false
		}
		return slices.ContainsFunc(s.Wanted(it), func(other workload.Data) bool {
			at := r.Inventory.Model.PlaceOf(s.Name, j.item.NodeID, other)
			writesDatabase := own.Contains(at) && at.Contains(inner) && s.Writes(other)
			if !writesDatabase || r.copiedElsewhere[shareUse{s, it, other}] {
				return false
			}
			isCloser := !at.Contains(own)
			return isCloser || !j.service.Writes(f.Data) || !s.Policy.Automatic
		})
	})
}

func (j *job) allDatabases() (all []node.Database) {
	for _, f := range j.found {
		all = append(all, j.databases[f.Data]...)
	}
	return all
}

// chooseMethod sets the backup method of a job with databases. It prefers a short pause, which needs no password
// and keeps all files of a server.
func (j *job) chooseMethod() error {
	j.template.ShortPause = j.service.Policy.ShortPause
	if len(j.allDatabases()) == 0 {
		return nil
	}
	j.template.Method = workload.Pause
	j.pause = pauseForDatabase
	if j.running > 0 && j.wasTooLarge() {
		return j.avoidPause()
	}
	return nil
}

// considerInstant requests a point-in-time copy of data without a recognized database.
// It does not if that could pause a service whose label forbids pauses.
func (r *backupRun) considerInstant(j *job) {
	if len(j.allDatabases()) > 0 {
		return
	}
	neverPauses := func(s *inventory.Service) bool {
		it := volume.ItemOf(s, j.item.Home)
		if it == nil || s.Policy == nil || s.Policy.Automatic || s.Policy.Method != workload.Live {
			return false
		}
		model := r.Inventory.Model
		used := model.PlacesOf(s.Name, it.NodeID, it.InUse...)
		return slices.ContainsFunc(j.found, func(f node.Found) bool { return used.Overlap(model.PlacesOf(j.Service, it.NodeID, f.Data)) })
	}
	j.pause = pauseIfShort
	if slices.ContainsFunc(r.Inventory.Services, neverPauses) {
		j.pause = noPause
	}
}

// wasTooLarge reports whether the last backup found the data too large for the pause, and the data has not shrunk
// since.
func (j *job) wasTooLarge() bool {
	last := j.item.Backup
	if last == nil || last.ShortPause != j.template.ShortPause {
		return false
	}
	if last.Method == volumes.BaseBackup {
		return !j.hasPostgresShrunk(last)
	}
	return last.BuiltInDump != "" && slices.ContainsFunc(j.found, func(f node.Found) bool {
		p, _ := last.Part(f.Data)
		return p.Dumped != "" && f.Size >= p.Size*3/4
	})
}

// avoidPause replaces the pause by a base backup or a built-in dump. Without one, the databases have no backup.
func (j *job) avoidPause() error {
	if j.planBaseBackup() || j.planBuiltInDump() {
		return nil
	}
	if j.template.Method == volumes.BaseBackup { // another database has not fitted either
		j.pause = noPause
		j.omitDatabases()
		return nil
	}
	j.template.Method = workload.Live
	j.template.BuiltInDump = ""
	j.pause = noPause
	if last := j.item.Backup; last != nil && last.Method == workload.Live && last.ShortPause == 0 && !j.service.ByPolicy {
		j.template.ShortPause = 0 // an earlier version has begun these backups, and a finding reports them as unsafe
		return nil
	}
	j.files = slices.Clone(j.found)
	j.dumped = map[workload.Data]string{}
	j.omitDatabases()
	if len(j.found) == 0 {
		return j.gaps
	}
	return nil
}

// omitDatabases records a gap for each mount with a database. If the mount has other files too, it is still copied live.
func (j *job) omitDatabases() {
	for _, f := range j.found {
		if all := j.databases[f.Data]; len(all) > 0 {
			j.omit(f.Data, fmt.Errorf("%w, which is %s (%s, %s). Set a dump command, or allow a longer pause with %s",
				ErrTooLargeToPause, units.DescribeDuration(j.template.ShortPause), all[0].Name, units.Size(sizeOfAll(all)), j.longerPause))
		}
	}
	hasOnlyDatabases := func(f node.Found) bool {
		all := j.databases[f.Data]
		return slices.ContainsFunc(all, func(d node.Database) bool { return d.Alone || f.Size <= sizeOfAll(all) })
	}
	j.files = slices.DeleteFunc(j.files, hasOnlyDatabases)
	j.found = slices.DeleteFunc(j.found, hasOnlyDatabases)
}

func sizeOfAll(all []node.Database) (size int64) {
	for _, d := range all {
		size += d.Size
	}
	return size
}

// planBuiltInDump switches the job to a built-in dump, and reports whether it could. That needs one task that writes to
// exactly one server. Other databases are still copied during a pause.
func (j *job) planBuiltInDump() bool {
	mains := slices.DeleteFunc(j.allDatabases(), func(d node.Database) bool { return !d.Server || d.Auxiliary })
	if len(mains) != 1 || j.running != 1 || j.template.Method != workload.Pause {
		return false
	}
	builtIn, exists := node.BuiltInDumpFor(mains[0].Name)
	if _, isKnown := j.findServers(); !exists || builtIn.Dump == "" || !isKnown {
		return false
	}
	j.planDump()
	j.warnf("%s", builtIn.Caution)
	j.template.Method = workload.Dump
	j.template.BuiltInDump = mains[0].Name
	for data, all := range j.databases {
		j.databases[data] = slices.DeleteFunc(all, func(d node.Database) bool { return d.Server })
	}
	j.pauseForRest()
	return true
}

// DescribeMethod returns the method that a backup would choose for a mount.
func DescribeMethod(f node.Found, policy *workload.BackupPolicy) string {
	if policy.Automatic && policy.Method == workload.Live && len(f.Databases) == 0 {
		return "instant if a short pause is enough, otherwise live"
	}
	if !policy.Automatic || len(f.Databases) == 0 {
		return map[workload.Method]string{workload.Live: "live copy", workload.Pause: "pause", workload.Dump: "its dump command"}[policy.Method]
	}
	return fmt.Sprintf("%s, pause of at most %s for what changes during the upload", f.Databases[0].Name, units.DescribeDuration(policy.ShortPause))
}
