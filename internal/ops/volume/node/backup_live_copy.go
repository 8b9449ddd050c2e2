package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// liveCopy is the upload of a root while its writers run, with the evidence of which files it has exactly.
type liveCopy struct {
	source
	// before precedes the upload, and after follows it.
	before, after listing
	// uploads is empty until the root was uploaded.
	uploads map[*repository]upload
	// inexact are the paths of before that an upload lacks, or has in another state. absent are those that it lacks.
	inexact, absent map[string]bool
	// repaired are the directories whose upload needs no pause, because the WAL of a base backup repairs it.
	repaired []string
	// added are the paths that each upload has, although before lacks them.
	added []string
	// busy are the files that the upload may have torn. They count as databases.
	busy []string
	// locked are the SQLite files that have a reader's lock.
	locked map[string]bool

	fallback fallback
	// scope, if set, has the only paths that the pause covers, apart from the contents of databases. skipsDatabases
	// leaves those out too, because they belong to another service.
	scope          map[string]bool
	skipsDatabases bool
}

// upload is a restic snapshot of a root. The last one for each root and repository is kept in parentsDir.
type upload struct {
	restic.Snapshot
	// Torn has the ctimes of the files that changed while restic read them, by their printed paths. A write through
	// mmap may have followed without another change of the ctime, so no later upload may take them from this one.
	Torn map[string]int64 `json:"torn,omitempty"`
	// unchecked means that Torn is not known.
	unchecked bool
}

const (
	parentsDir = "volume-parents"
	// maxTorn keeps restic's command line short. With more, restic reads all files again.
	maxTorn = 1000
)

// parentFile keeps the uploads of the method live apart, because their torn files are not known.
func (b *backup) parentFile(r *repository, root source) string {
	name := digest(fmt.Sprint(r.location(), root.path))
	if b.Method == workload.Live {
		name += "-live"
	}
	return statePath(b.Host, parentsDir+"/"+name+".json")
}

// uploadLive uploads a root while its writers run. c.before must be set. Some stores may have failed even if it
// returns no error.
func (b *backup) uploadLive(ctx context.Context, c *liveCopy) (err error) {
	if err := await.Sleep(ctx, time.Until(c.before.settledAt())); err != nil {
		return err
	}
	for _, path := range c.before.trusted {
		if !isDir(path) {
			path = filepath.Dir(path)
		}
		if err := durable.SyncFileSystem(path); err != nil {
			return err
		}
	}
	c.isFreeOfNFS = !c.before.hasDeletedOnNFS && isLocalTree(c.path)
	earlier := c.uploads
	c.uploads = map[*repository]upload{}
	c.inexact, c.absent = map[string]bool{}, map[string]bool{}
	b.eachStore(func(r *repository) error {
		parent, wasUploaded := earlier[r]
		if wasUploaded {
			b.abandon(r, parent.ID)
		} else {
			parent = b.lastUpload(ctx, r, c.source)
		}
		stored, err := b.uploadSince(ctx, r, c, parent)
		if err == nil {
			c.uploads[r] = upload{Snapshot: stored, unchecked: true}
		}
		return err
	})
	if c.after, err = c.list(); err != nil {
		return err
	}
	c.busy = c.findBusy()
	c.added = nil
	for path := range c.after.entries {
		if _, wasListed := c.before.entries[path]; !wasListed && restic.Printed(path) == path {
			c.added = append(c.added, path)
		}
	}
	isUnchanged := c.before.isSame(c.after)
	b.eachStore(func(r *repository) error {
		if isUnchanged {
			if err := c.checkCount(c.after, c.uploads[r].Snapshot); err != nil {
				return fmt.Errorf("copy %s: %w", c.Data, err)
			}
			c.uploads[r] = upload{Snapshot: c.uploads[r].Snapshot}
			return nil
		}
		return c.compare(ctx, r)
	})
	return nil
}

// lastUpload returns the zero value if there is none that restic may rely on.
func (b *backup) lastUpload(ctx context.Context, r *repository, root source) upload {
	last, err := durable.ReadJSON[upload](b.parentFile(r, root), "the last upload")
	if last == nil || err != nil {
		return upload{}
	}
	if _, err := volumes.FindSnapshot(ctx, r.store, r.Path, last.ID); err != nil {
		return upload{}
	}
	return *last
}

// uploadSince makes restic read the files that have changed since parent, and those that are torn in it. For the latter,
// it first makes a parent without them.
func (b *backup) uploadSince(ctx context.Context, r *repository, c *liveCopy, parent upload) (stored restic.Snapshot, err error) {
	b.reportProgress(r.Repository, "copying "+c.Data.String())
	files := c.files()
	files.Parent = parent.ID
	withoutTorn := files
	torn := 0
	withoutTorn.Exclude = append([]string{}, files.Exclude...)
	for path, e := range c.before.entries {
		if ctime, isTorn := parent.Torn[restic.Printed(path)]; isTorn && ctime == e.ctime {
			withoutTorn.Exclude = append(withoutTorn.Exclude, restic.Literal(path))
			torn++
		}
	}
	switch {
	case parent.ID == "", parent.unchecked, torn > maxTorn, torn > 0 && c.isFile, b.rereads:
		files.Parent = ""
		files.Reread = true
	case torn > 0:
		if stored, err = b.uploadFiles(ctx, r, withoutTorn); err != nil {
			return stored, fmt.Errorf("copy %s: %w", c.Data, err)
		}
		files.Parent = stored.ID
		b.abandon(r, stored.ID)
	}
	if stored, err = b.uploadFiles(ctx, r, files); err != nil {
		return stored, fmt.Errorf("copy %s: %w", c.Data, err)
	}
	return stored, nil
}

// uploadFiles repeats an upload that restic calls incomplete, with that upload as the parent. If the repository has lost
// a part of the first parent, restic stores it again, but reports it like a file that it cannot read.
func (b *backup) uploadFiles(ctx context.Context, r *repository, files restic.Files) (restic.Snapshot, error) {
	stored, err := r.Backup(ctx, files, "swarmdr")
	if err != nil && stored.ID != "" && files.Parent != "" {
		b.abandon(r, stored.ID)
		files.Parent = stored.ID
		stored, err = r.Backup(ctx, files, "swarmdr")
	}
	if err != nil {
		b.abandon(r, stored.ID)
	}
	return stored, err
}

// identity is what restic 0.14 shows of an entry. It lacks the inode.
type identity struct {
	path        string
	ctime, size int64
}

func (e entry) identity(path string) identity {
	if !e.isRegular() {
		return identity{restic.Printed(path), e.ctime, 0}
	}
	return identity{restic.Printed(path), e.ctime, e.size}
}

// compare checks an upload against the listing, to find the torn and the missing files. Even an unchanged file is
// missing if its directory was moved away during the upload.
func (c *liveCopy) compare(ctx context.Context, r *repository) error {
	missing := make(map[identity]int, len(c.before.entries))
	for path, e := range c.before.entries {
		missing[e.identity(path)]++
	}
	u := upload{Snapshot: c.uploads[r].Snapshot, Torn: map[string]int64{}}
	hasDir := map[string]bool{}
	err := r.List(ctx, u.ID, []string{c.path}, func(e restic.Entry) {
		if e.Type == "dir" {
			hasDir[e.Path] = true
		}
		id := identity{e.Path, e.Changed.UnixNano(), e.Size}
		if missing[id] > 0 {
			missing[id]--
		} else if e.Type == "file" {
			u.Torn[e.Path] = id.ctime
		}
	})
	if err != nil {
		return err
	}
	c.added = slices.DeleteFunc(c.added, func(path string) bool { return u.Torn[path] == 0 && !hasDir[path] })
	twins := c.twins()
	for path, e := range c.before.entries {
		if missing[e.identity(path)] > 0 {
			_, hasOtherState := u.Torn[restic.Printed(path)]
			hasOtherState = hasOtherState || (e.isDir() && hasDir[restic.Printed(path)])
			c.inexact[path] = true
			c.absent[path] = c.absent[path] || !hasOtherState
		} else if twins[path] {
			c.inexact[path] = true
			u.Torn[restic.Printed(path)] = e.ctime
		}
	}
	c.uploads[r] = u
	return nil
}

// twins returns the files that restic may have confused, because their directories may have changed places, and
// they differ only in their inodes.
func (c *liveCopy) twins() map[string]bool {
	hasChanged := func(dir string) bool { return !c.before.entries[dir].isSame(c.after.entries[dir]) }
	mayHaveMoved := func(path string) bool {
		for dir := filepath.Dir(path); len(dir) > len(c.path); dir = filepath.Dir(dir) {
			if hasChanged(dir) && hasChanged(filepath.Dir(dir)) {
				return true
			}
		}
		return false
	}
	alike := map[identity][]string{}
	for path, e := range c.before.entries {
		if !e.isDir() && mayHaveMoved(path) {
			id := e.identity(filepath.Base(path))
			alike[id] = append(alike[id], path)
		}
	}
	twins := map[string]bool{}
	for _, paths := range alike {
		if len(paths) == 1 {
			continue
		}
		for _, path := range paths {
			twins[path] = true
		}
	}
	return twins
}

// remember makes the uploads the parents of the next ones.
func (b *backup) remember(c *liveCopy) (failed error) {
	for _, r := range b.repositories {
		if u, exists := c.uploads[r]; exists && !u.unchecked {
			failed = errors.Join(failed, b.rememberUpload(r, c.source, u))
		}
	}
	return failed
}

func (b *backup) rememberUpload(r *repository, root source, u upload) error {
	file := b.parentFile(r, root)
	return errors.Join(durable.MkdirAll(filepath.Dir(file)), durable.WriteJSON(file, u))
}

func (w *worker) abandonedDir(r *repository) string {
	return statePath(w.Host, "volume-abandoned/"+digest(fmt.Sprint(r.location())))
}

// abandon notes that no record will name a restic snapshot, so that the next prune removes it. It only takes space
// if that fails.
func (b *backup) abandon(r *repository, id string) {
	if id != "" && durable.MkdirAll(b.abandonedDir(r)) == nil {
		_ = durable.WriteFile(filepath.Join(b.abandonedDir(r), r.FullID(id)), nil, 0o600)
	}
}

// abandoned returns the IDs of the restic snapshots that abandon has noted. They may be abbreviated.
func (mt *maintainer) abandoned(r *repository) (ids []string) {
	entries, _ := os.ReadDir(mt.abandonedDir(r)) // there may be none
	for _, e := range entries {
		ids = append(ids, e.Name())
	}
	return ids
}
