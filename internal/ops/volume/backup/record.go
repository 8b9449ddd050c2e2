package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// record signs a job's backup in each store whose repository has all its transfers and has passed the check. The
// error leaves out the gaps that the record itself shows.
func (r *backupRun) record(ctx context.Context, j *job, transfers []*transfer, verified node.Result, wasDamaged bool) error {
	failed := joinProblems(transfers, verified)
	if err := r.recheckWriters(ctx, j); err != nil {
		return errors.Join(j.gaps, failed, err)
	}
	oldestDamaged, err := r.findOldestDamaged(ctx, j, wasDamaged)
	if err != nil {
		return errors.Join(j.gaps, failed, err)
	}
	var copies []volumes.Backup
	for _, location := range verified.Verified {
		if b, ok := j.assemble(transfers, location); ok {
			b.OldestDamaged, b.Commands, b.Settings = oldestDamaged, verified.Commands[j.Service], verified.Settings
			b.Lineage = r.Inventory.Model.Lineage()
			b.RunLog = r.runLog
			r.compare(ctx, j, &b)
			j.service.NoteLastGood(&b)
			r.noteFailing(ctx, j, &b)
			copies = append(copies, b)
		}
	}
	if len(copies) == 0 {
		return errors.Join(j.gaps, failed, errors.New("no store has a complete and checked copy"))
	}
	if r.Accept && r.startedEarly(j) { // the update replaces the previous spec, so later backups are good too
		failed = errors.Join(failed, r.Editor.EditService(ctx, j.service.ID, func(*workload.Service) {}))
	}
	return errors.Join(failed, r.put(ctx, j, copies))
}

// joinProblems has each problem of the node once.
func joinProblems(transfers []*transfer, verified node.Result) (failed error) {
	problems := slices.Clone(verified.Problems)
	kinds := maps.Collect(maps.All(verified.ProblemKinds))
	for _, t := range transfers {
		problems = append(problems, t.result.Problems...)
		maps.Copy(kinds, t.result.ProblemKinds)
	}
	for _, text := range slices.Compact(slices.Sorted(slices.Values(problems))) {
		failed = errors.Join(failed, kinds[text].New(text))
	}
	return failed
}

// assemble returns the record for one repository, if that has all transfers.
func (j *job) assemble(transfers []*transfer, location node.Location) (b volumes.Backup, ok bool) {
	b = j.template
	b.Repository, b.Started, b.Warnings, b.Omitted = location.Repository, transfers[0].started, slices.Clone(b.Warnings), slices.Clone(b.Omitted)
	var copied volumes.Backup
	for _, t := range transfers {
		c, ok := find.First(t.result.Copies, func(c node.Copy) bool { return c.Location == location })
		if !ok {
			return b, false
		}
		copied.Parts = append(copied.Parts, c.Parts...)
		j.noteOptions(&b, c)
		b.Key = t.result.Key
		b.Warnings = append(b.Warnings, c.Warnings...)
		b.Dump, b.DumpBytes, b.DumpComplete = c.Dump, c.DumpBytes, c.DumpComplete // the dump is the last transfer
		if t == transfers[0] && j.pause != noPause {                              // it has all that the job wants from one instant
			b.Instant = c.Instant
			b.NotInstant = c.NotInstant
		}
		if t.request.Method == volumes.BaseBackup {
			b.NotInstant = cmp.Or(b.NotInstant, c.NotInstant)
		}
		if t.started.Before(b.Started) {
			b.Started = t.started
		}
		if t.finished.After(b.Finished) {
			b.Finished = t.finished
		}
	}
	b.Bytes = b.DumpBytes
	for _, f := range j.found {
		p, found := copied.Part(f.Data)
		if !found {
			b.Omitted = append(b.Omitted, volumes.Omission{Data: f.Data, Reason: "the node could not copy it"})
			continue
		}
		p.Dumped = j.dumped[f.Data]
		p.Target = path.Clean(j.service.MountOf(f.Data).Target)
		p.Shared = f.Share != ""
		p.Ambiguous = slices.Contains(j.ambiguous, f.Data)
		isOuter := func(other node.Found) bool { return other.Path != f.Path && volumes.IsWithin(f.Path, other.Path) }
		if p.HasFiles() && !slices.ContainsFunc(slices.Concat(j.files, j.postgresMounts()), isOuter) {
			b.Bytes += p.Size
		}
		if t, found := find.First(transfers, func(t *transfer) bool { return t.has(f.Data) }); found && p.HasFiles() {
			reachesAllWriters := j.otherWriters[f.Data] == "" || t.request.Method == volumes.BaseBackup
			j.noteLive(&b, &p, f, reachesAllWriters && t.isConsistentIn(location))
		}
		b.Parts = append(b.Parts, p)
	}
	return b, len(b.Parts) > 0 || b.Method == workload.Save
}

// isConsistentIn reports whether the copy in a repository has each database as it was at one instant.
func (t *transfer) isConsistentIn(location node.Location) bool {
	c, _ := find.First(t.result.Copies, func(c node.Copy) bool { return c.Location == location })
	hasInstant := t.request.Method == workload.Pause && (c.Instant || !t.request.MayStayLive)
	return hasInstant || t.request.Method == volumes.BaseBackup
}

// noteLive records what was copied of a part while it could be written to.
func (j *job) noteLive(b *volumes.Backup, p *volumes.Part, f node.Found, isConsistent bool) {
	writer := j.otherWriters[p.Data]
	if p.Changed > 0 || writer != "" {
		b.Instant = false
	}
	if writer != "" && !isConsistent && len(j.databases[f.Data]) > 0 && p.Dumped == "" {
		b.OtherWriter = fmt.Sprintf("%s, which can write to %s", writer, p.Data)
		b.NotInstant = "no pause reaches " + b.OtherWriter
	} else if writer != "" && j.pause == pauseByLabel {
		b.Warnings = append(b.Warnings, fmt.Sprintf("The pause has not reached %s, which can write to %s.", writer, p.Data))
	}
	if p.Changed > 0 {
		b.Warnings = append(b.Warnings, fmt.Sprintf("In %s, %s changed during the live copy, so those changes may be missing or partial.",
			p.Data, words.Count(p.Changed, "file or directory", "files or directories")))
	}
	if p.LiveDatabase && j.pause != noPause { // the node has found an unrecognized one
		b.Unsafe = append(b.Unsafe, fmt.Sprintf("busy files in %s", p.Data))
		b.Warnings = append(b.Warnings, fmt.Sprintf("The service is not protected, because files in %s were written during their upload, and may be unusable. Allow a longer pause with %s.",
			p.Data, j.longerPause))
	}
	for _, d := range f.Databases {
		p.Database = cmp.Or(p.Database, d.Name)
		if isConsistent || (p.Dumped != "" && volumes.IsWithin(d.Path, p.Dumped)) {
			continue
		}
		p.LiveDatabase = true
		if text := fmt.Sprintf("%s in %s", d.Name, p.Data); slices.Contains(j.databases[f.Data], d) && !slices.Contains(b.Unsafe, text) {
			b.Unsafe = append(b.Unsafe, text)
			b.Warnings = append(b.Warnings, fmt.Sprintf("In %s, there are files of %s, and a live copy of a database may be unusable. Set the label %s or %s.",
				p.Data, d.Name, workload.DumpLabel, workload.PauseLabel))
		}
	}
}

// hasTornFiles reports whether busy files have not fitted into the pause. Such a backup must not expire the intact ones.
func (j *job) hasTornFiles() bool { return j.pause != noPause && len(j.Backup.Unsafe) > 0 }

// compare completes a record from the earlier records, and marks it as suspect if it differs too much.
func (r *backupRun) compare(ctx context.Context, j *job, b *volumes.Backup) {
	if j.service.Remembered && j.dump == nil && j.item.Backup != nil {
		b.Commands = j.item.Backup.Commands
	}
	j.item.NoteUsage(b, r.Refreshed)
	if r.Accept {
		return
	}
	defer r.Inventory.DoubtOpen(j.service, j.item, b) // it adds only what no other doubt covers
	if j.service.Policy.Varies {
		return
	}
	r.indexMutex.Lock()
	defer r.indexMutex.Unlock()
	j.service.Compare(j.item, b, func(name string) *volumes.Backup { return r.Index.Find(ctx, name) })
	r.noteEarlierData(ctx, j, b)
	r.Inventory.CompareFirst(j.service, j.item, b)
	j.service.CompareReturned(j.item, b, func() ([]*volumes.Backup, error) { return r.Index.All(ctx, j.Service) })
	if good := cmp.Or(j.item.Good, j.item.Left); good != nil && len(b.Suspect) == 0 && r.startedEarly(j) {
		b.AddDoubts(good.NodeID, volumes.Doubt{Kind: volumes.Unverified, Text: "an update of the service ended its hold before its data was restored"})
	}
	r.Inventory.DoubtRivals(j.service, b)
}

// startedEarly reports whether the hold of a service has ended while it waited for the data of a job.
func (r *backupRun) startedEarly(j *job) bool {
	return slices.ContainsFunc(r.Inventory.Model.EndedHolds(), func(h workload.Held) bool {
		isOwn := func(home workload.Home) bool { return home.NodeID == j.item.NodeID || home.Hostname == j.item.Hostname }
		return h.ID == j.service.ID && (h.IsRestoring(j.item.NodeID) || slices.ContainsFunc(h.Awaited, isOwn))
	})
}

// findOldestDamaged lists the stores again only if this run has found damage. A record that cannot be read fails the
// backup only if some are known to be damaged.
func (r *backupRun) findOldestDamaged(ctx context.Context, j *job, wasDamaged bool) (name string, err error) {
	if j.item.Backup == nil {
		return "", nil
	}
	index := r.Index
	if wasDamaged {
		if index, err = r.ReadOwnIndex(ctx); err != nil {
			return "", err
		}
	}
	r.indexMutex.Lock()
	defer r.indexMutex.Unlock()
	all, err := index.All(ctx, j.Service)
	for _, b := range all {
		if b.Damaged && b.NodeID == j.item.Backup.NodeID && !index.IsInherited(b) { // this swarm may not remove an inherited one
			name = b.Name()
		}
	}
	if !wasDamaged && r.Inventory.CoverageOf(j.service, j.item).DamagedIn == "" {
		return name, nil
	}
	return name, err
}

// put writes to each store the record of the copy that the store has. A directory store may exist on this manager
// alone, so it may lack the copy of another node, provided that some store has a copy.
func (r *backupRun) put(ctx context.Context, j *job, copies []volumes.Backup) (failed error) {
	var absent error
	for i, store := range r.stores {
		var err error
		for k := range copies {
			stored := copies[(i+k)%len(copies)] // the node usually lists the stores in the same order
			err = r.Cache.Put(ctx, store, &stored, r.signingKey)
			if err == nil {
				j.Backup, j.Stores = cmp.Or(j.Backup, &stored), append(j.Stores, store.URL())
			}
			if !errors.Is(err, volumes.ErrNotStored) {
				break
			}
		}
		if errors.Is(err, volumes.ErrNotStored) && !r.Host.StoreConfigs()[i].IsBucket() {
			absent = errors.Join(absent, err)
		} else {
			failed = errors.Join(failed, err)
		}
	}
	if j.Backup == nil {
		return errors.Join(failed, absent)
	}
	return failed
}

// noteOptions records the options of the volumes for which the service's spec has none.
func (j *job) noteOptions(b *volumes.Backup, c node.Copy) {
	for _, f := range j.found {
		options, found := c.VolumeOptions[f.Source]
		if !found || f.Kind != workload.Volume || len(j.service.MountOf(f.Data).Options) > 0 {
			continue
		}
		if b.VolumeOptions == nil {
			b.VolumeOptions = map[string]volumes.VolumeOptions{}
		}
		b.VolumeOptions[f.Source] = options
	}
}
