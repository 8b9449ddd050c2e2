package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// restorer carries out a request that checks, prepares or makes a restore.
type restorer struct {
	*worker
	// slot is the number of the request's reservation, and savedJournal is its journal at the last read or save.
	slot         int
	savedJournal journal
	// dataRoot is empty until futurePath has asked for it.
	dataRoot string
}

// target is a mount that a restore may write to.
type target struct {
	Mount
	location
	present    bool // the mount has other data
	resumed    bool // this restore has taken the mount over
	prefetched bool // prefetchDir has the complete files
	// repeats means that a load of the dump may write to the mount, so that an interrupted restore
	// must begin again.
	repeats bool
	// emptied are the paths inside the mount that the dump or another mount fills.
	emptied []string
	// own are the places inside the mount that have swarmdr's own files, lead to them, or belong to a NAS. A restore leaves them alone.
	own []string
	// others are those, and the paths of Request.Except inside the mount.
	others []string
}

func (rs *restorer) findTargets(ctx context.Context, j journal) (all []target, err error) {
	for _, m := range rs.Mounts {
		t, err := rs.findTarget(ctx, m, j)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.Data, err)
		}
		all = append(all, t)
		if t.present {
			rs.result.Present = append(rs.result.Present, m.Data)
		}
		if t.present && t.ByHand && (t.isMissing || j[rs.volumeKey(t)] != "") {
			rs.result.Attached = append(rs.result.Attached, m.Data)
		}
	}
	return all, nil
}

func (rs *restorer) findTarget(ctx context.Context, m Mount, j journal) (t target, err error) {
	t.Mount = m
	if t.location, err = rs.locate(ctx, m); err != nil {
		return t, err
	}
	if m.ByHand && t.onDevice { // see createByHand
		t.path = ""
		if isOwnTmpfs := t.isTmpfs() && j[rs.volumeKey(t)] != ""; t.isMissing || isOwnTmpfs {
			return t, nil
		}
		return t, rs.deviceError(t)
	}
	if err := t.checkRecordedPath(); err != nil {
		return t, err
	}
	if !m.Uncovered && t.onDevice {
		return t, errors.New("Docker mounts its device only for a container, so it must be restored by hand") //nolint:staticcheck // a name
	}
	if rs.Restricted && !m.Uncovered {
		if err := rs.checkAllowed(ctx, m, t.location); err != nil {
			return t, err
		}
	}
	if t.path != "" {
		if t.own, err = rs.ownInside(t.location); err != nil && !m.Uncovered {
			return t, err
		}
		t.own = append(t.own, rs.linksToOwn(t.path)...)
		t.others = slices.Clone(t.own)
	}
	table := mounts.Read()
	for _, d := range rs.Except {
		if inner, err := resolveOther(table, d.Source); err == nil && inner != t.path && volumes.IsWithin(inner, t.path) {
			t.others = append(t.others, inner)
			t.emptied = append(t.emptied, inner[len(t.path)+1:])
		}
	}
	t.prefetched = t.Snapshot != "" && j[t.prefetchDir()] == t.Snapshot && pathExists(t.prefetchDir())
	t.resumed = rs.RestoreID != "" && j[t.path] == rs.RestoreID && pathExists(t.path, t.stagingDir()) && !t.lacksFiles()
	if t.resumed || t.path == "" {
		return t, nil
	}
	if t.present, err = hasData(t.path, t.others...); t.present && !rs.KeepOld && pathExists(t.stagingDir()) {
		err = fmt.Errorf("an interrupted restore has left data in %s: %w", t.path, ErrHasData)
	} else if t.present && rs.KeepOld && !m.Uncovered {
		err = cmp.Or(err, t.checkMovable())
	}
	if errors.Is(err, fs.ErrPermission) && t.isOnShare() {
		return t, fmt.Errorf("%w. %s", err, squashAdvice)
	}
	if err == nil && len(rs.Snapshots) > 0 && !rs.skips(t) {
		err = t.checkShareAccess()
	}
	return t, err
}

// lacksFiles reports whether the files of the backup are neither staged nor in place.
func (t target) lacksFiles() bool {
	if !t.HasFiles() || t.Files == 0 || t.Dumped != "" || pathExists(t.stagingDir()) {
		return false
	}
	has, err := hasData(t.path, t.own...)
	return !has && err == nil
}

// checkHost carries out a Check. A plan has a request for each service, so one about mounts describes no containers.
func (rs *restorer) checkHost(ctx context.Context) error {
	containers, err := rs.Engine.Containers(ctx)
	if err != nil {
		return err
	}
	if len(rs.Mounts) == 0 {
		rs.result.StoppedTasks = rs.findStoppedTasks(ctx)
		err = rs.describeContainers(ctx, containers)
	}
	if err := errors.Join(err, rs.findImages(ctx, containers)); err != nil {
		return err
	}
	if onlyLooks := len(rs.Mounts) > 0 && len(rs.Snapshots) == 0; !onlyLooks {
		if rs.program, err = restic.Find(ctx, rs.Host.Config.Volumes.Restic); err != nil {
			return err
		}
	}
	return rs.check(ctx, containers)
}

func (rs *restorer) check(ctx context.Context, containers []engine.Container) error {
	j, err := rs.readJournal()
	if err != nil {
		return err
	}
	targets, err := rs.findTargets(ctx, j)
	if err != nil {
		return err
	}
	if len(rs.Snapshots) == 0 {
		rs.measureFound(targets)
		return nil
	}
	for _, t := range targets {
		rs.result.Paths = append(rs.result.Paths, t.path)
	}
	others := slices.DeleteFunc(containers, func(c engine.Container) bool {
		return c.ServiceID == rs.ServiceID || slices.Contains(rs.ToStop, c.ServiceID)
	})
	targets = slices.DeleteFunc(targets, rs.skips)
	rs.noteBlocked(ctx, others) // the waits for several mounts then overlap
	if err := rs.checkUnused(ctx, others, targets); err != nil {
		return fmt.Errorf("%w: stop that container, or scale its service to 0", err)
	}
	if err := rs.checkSpaceFor(ctx, targets); err != nil {
		return err
	}
	_, err = rs.source(ctx)
	return err
}

func (rs *restorer) skips(t target) bool {
	return t.Uncovered || t.onDevice || (t.present && !rs.KeepOld)
}

// source returns the repository that has the snapshots of a restore.
func (rs *restorer) source(ctx context.Context) (*restic.Repository, error) {
	r := rs.newRepository(rs.Repository, rs.Password)
	if !fs.ValidPath(rs.Repository) || len(rs.Snapshots) == 0 {
		return nil, errors.New("the request names no backup")
	}
	if rs.SharesCache && rs.hasState {
		r.CacheDir = statePath(rs.Host, sharedCache)
	}
	if rs.namesSource() {
		return r, rs.useNamedSource(r)
	}
	stores, failed := rs.stores()
	for _, store := range stores {
		_, err := volumes.FindSnapshot(ctx, store, rs.Repository, rs.Snapshots[0])
		if err == nil {
			r.KeyHint = volumes.KeyHint(ctx, store, rs.Repository)
			r.Backend, err = host.ResticBackend(store)
			return r, err
		}
		failed = errors.Join(failed, err)
	}
	return nil, failed
}

func (rs *restorer) namesSource() bool { return rs.Backend != nil || rs.OfferedSource != "" }

func (rs *restorer) useNamedSource(r *restic.Repository) error {
	r.KeyHint = rs.KeyHint
	if rs.Backend != nil {
		r.Backend = *rs.Backend
		return nil
	}
	offered, err := rs.offeredStores()
	for _, store := range offered {
		if store.URL() == rs.OfferedSource {
			r.Backend, err = host.ResticBackend(store)
			return err
		}
	}
	return cmp.Or(err, fmt.Errorf("the manager signs no requests to %s", rs.OfferedSource))
}

// lockTargets begins a request that writes.
func (rs *restorer) lockTargets(ctx context.Context) (targets []target, j journal, err error) {
	if err := rs.hold(ctx, restoreLock, durable.LockShared); err != nil {
		return nil, nil, err
	}
	if err := rs.holdMounts(ctx, durable.Lock); err != nil {
		return nil, nil, err
	}
	if err := rs.reserve(ctx); err != nil {
		return nil, nil, err
	}
	if j, err = rs.readJournal(); err != nil {
		return nil, nil, err
	}
	rs.savedJournal = maps.Clone(j)
	targets, err = rs.findTargets(ctx, j)
	return targets, j, err
}

// restore changes no mount before the files of all are staged, apart from those inside others. For Stage, it ends there.
func (rs *restorer) restore(ctx context.Context) error {
	targets, j, err := rs.lockTargets(ctx)
	if err != nil {
		return err
	}
	rs.result.Untouched = !slices.ContainsFunc(targets, func(t target) bool { return t.resumed || j[rs.oldKey(t)] != "" })
	rs.noteDump(targets)
	if i := slices.IndexFunc(targets, func(t target) bool { return t.repeats && t.present }); i >= 0 && !rs.KeepOld {
		return fmt.Errorf("%s is not empty: %w", targets[i].Data, ErrHasData)
	}
	byHand := slices.DeleteFunc(slices.Clone(targets), func(t target) bool { return !t.ByHand })
	targets = slices.DeleteFunc(targets, rs.skips)
	placed := []workload.Data{}
	for _, t := range targets { // nest keeps only one name of each path
		placed = append(placed, t.Data)
	}
	targets = nest(targets)
	if err := rs.checkSpaceFor(ctx, targets); err != nil { // other restores have used some since the check
		return err
	}
	if err := rs.tryTargets(ctx, targets); err != nil {
		return err
	}
	// The manager has stopped the tasks, but their containers may take a while to exit.
	if err := rs.awaitContainers(ctx, func(all []engine.Container) error { return rs.checkUnused(ctx, all, targets) }); err != nil {
		return err
	}
	if err := rs.stageAll(ctx, targets, j); err != nil || rs.Op == Stage {
		return err
	}
	for _, t := range targets {
		if err := rs.restoreTo(ctx, t, j); err != nil {
			return fmt.Errorf("restore %s: %w", t.Data, err)
		}
		if err := rs.warnOfPostgres(ctx, t.Mount); err != nil {
			return err
		}
	}
	rs.result.Placed = placed
	return rs.createByHand(ctx, byHand, j)
}

func (rs *restorer) noteDump(targets []target) {
	var parts []volumes.Part
	for _, t := range targets {
		if !t.Uncovered {
			parts = append(parts, t.Part)
		}
	}
	for i, t := range targets {
		targets[i].repeats = !t.Uncovered && volumes.IsLoadedInto(rs.Method, parts, t.Data)
		if t.Dumped != "" {
			targets[i].emptied = append(t.emptied, t.Dumped)
		}
	}
}

// nest puts each mount before those inside it, and lets these restore their own files.
func nest(targets []target) []target {
	slices.SortStableFunc(targets, func(a, b target) int { return cmp.Compare(a.path, b.path) })
	targets = slices.CompactFunc(targets, func(a, b target) bool { return a.path == b.path && a.path != "" })
	for i, outer := range targets {
		for j := i + 1; j < len(targets); j++ {
			if volumes.IsWithin(targets[j].path, outer.path) {
				targets[i].emptied = append(targets[i].emptied, targets[j].path[len(outer.path)+1:])
				targets[j].resumed = targets[j].resumed && !outer.repeats
			}
		}
	}
	return targets
}

// awaitContainers waits until obstacle returns nil for the running containers.
func (rs *restorer) awaitContainers(ctx context.Context, obstacle func([]engine.Container) error) error {
	deadline := time.Now().Add(rs.Timeout)
	reported := ""
	return await.Until(ctx, 200*time.Millisecond, func() (bool, error) {
		all, err := rs.Engine.Containers(ctx)
		if err != nil {
			return false, err
		}
		err = obstacle(all)
		switch {
		case err == nil:
			return true, nil
		case time.Now().After(deadline):
			return false, fmt.Errorf("%w after %s", err, units.DescribeDuration(rs.Timeout))
		case err.Error() != reported:
			reported = err.Error()
			rs.step("waiting: %v", err)
		}
		return false, nil
	})
}

// restoreTo changes the existing data only after the new data is complete and durable.
func (rs *restorer) restoreTo(ctx context.Context, t target, j journal) error {
	if err := t.checkStillMounted(t.Data); err != nil {
		return err
	}
	if old := j[rs.oldKey(t)]; old != "" && (t.resumed || pathExists(old)) { // an unfinished move may have left nothing
		rs.result.OldPaths = append(rs.result.OldPaths, t.shown(old))
	}
	if t.resumed && !t.repeats {
		return t.moveIntoPlace()
	}
	if err := rs.stageOnce(ctx, t, j); err != nil {
		return err
	}
	if err := rs.checkStillUnused(ctx, []target{t}); err != nil {
		return errors.Join(err, rs.unstage(t, j))
	}
	// After an interrupted load, the directory has part of the dump, and whatever clients have written.
	if has, err := hasData(t.path, t.others...); err != nil {
		return err
	} else if has && !rs.KeepOld && !t.resumed {
		return errors.Join(fmt.Errorf("it was written to during the restore: %w", ErrHasData), rs.unstage(t, j))
	} else if has {
		if err := rs.keepOld(t, j); err != nil {
			return err
		}
	}
	rs.result.Untouched = false
	j[t.path] = rs.RestoreID
	j.noteSource(t.path, rs.BackupName)
	delete(j, t.stagingDir())
	if err := rs.saveJournal(j); err != nil {
		return err
	}
	if !t.HasFiles() {
		if err := durable.Remove(t.stagingDir()); err != nil {
			return err
		}
		return t.setOwner()
	}
	rs.step(stepMoving+"%s"+stepIntoPlace, t.Data)
	return t.moveIntoPlace()
}

// keepOld continues an interrupted move, so that the old data stays together.
func (rs *restorer) keepOld(t target, j journal) error {
	old := j[rs.oldKey(t)]
	isNew := !pathExists(old) || t.resumed
	if isNew {
		old = t.newOldPath()
	}
	if !t.resumed {
		j[rs.oldKey(t)] = old
		if err := rs.saveJournal(j); err != nil {
			return err
		}
	}
	rs.step("moving the old data to %s", t.shown(old))
	err := moveAside(t.path, old, slices.Concat(t.own, readMounts().inside(t.path), []string{t.stagingDir(), old}))
	if err != nil {
		_ = unix.Rmdir(old) // it stays if anything has moved
	}
	if !pathExists(old) && !t.resumed {
		delete(j, rs.oldKey(t))
		return errors.Join(err, rs.saveJournal(j))
	}
	rs.result.Untouched = false
	if isNew && pathExists(old) {
		rs.result.OldPaths = append(rs.result.OldPaths, t.shown(old))
	}
	return err
}
