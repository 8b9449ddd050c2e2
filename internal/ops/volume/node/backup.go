package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// backUp makes one copy for each store, so that a store that fails does not hold up the others.
func (w *worker) backUp(ctx context.Context) error {
	recipients, err := snapshot.ParseRecipients(w.Recipients)
	if err != nil {
		return err
	}
	password, err := w.ownPassword()
	if err != nil {
		return err
	}
	w.result.Repository = volumes.RepositoryPath(w.Cluster, w.Hostname, password)
	if w.result.Key, err = volumes.EncryptKey(password, recipients); err != nil {
		return err
	}
	parts, err := w.findParts(ctx)
	if err != nil {
		return err
	}
	stores, err := w.Host.Stores()
	if err != nil {
		return err
	}
	var failed []error
	for _, store := range stores {
		if c, err := w.backUpTo(ctx, store, password, slices.Clone(parts)); err != nil {
			failed = append(failed, fmt.Errorf("store %s: %w", store.URL(), err))
		} else {
			w.result.Copies = append(w.result.Copies, c)
		}
	}
	if len(w.result.Copies) == 0 {
		return errors.Join(failed...)
	}
	w.addProblems(failed)
	return nil
}

func (w *worker) addProblems(errs []error) {
	for _, err := range errs {
		w.result.Problems = append(w.result.Problems, err.Error())
	}
}

// findParts returns the mounts that can be backed up. It fails if there is none.
func (w *worker) findParts(ctx context.Context) (parts []volumes.Part, err error) {
	tasks, err := w.tasks(ctx)
	if err != nil {
		return nil, err
	}
	var skipped []error
	for _, m := range w.Mounts {
		var info os.FileInfo
		l, err := w.locate(ctx, m)
		switch {
		case err != nil:
		case l.path == "":
			err = errors.New("it does not exist")
		case l.onDevice && len(tasks) == 0:
			err = errors.New("its device is mounted only while a task runs")
		default:
			if err = w.checkAllowed(l); err == nil {
				info, err = os.Stat(l.path)
			}
		}
		switch {
		case err != nil:
			skipped = append(skipped, fmt.Errorf("%s is not backed up: %w", m.Data, err))
		case w.Method != workload.Dump:
			parts = append(parts, volumes.Part{Data: m.Data, Path: l.path, File: !info.IsDir()})
		case info.IsDir():
			parts = append(parts, volumes.Part{Data: m.Data})
		default:
			skipped = append(skipped, fmt.Errorf("%s is not backed up: a dump cannot replace a single file; leave it out with the label %s", m.Data, workload.MountsLabel))
		}
	}
	if len(parts) == 0 {
		return nil, errors.Join(append(skipped, errors.New("nothing is left to back up"))...)
	}
	w.addProblems(skipped)
	return parts, nil
}

func (w *worker) backUpTo(ctx context.Context, store snapshot.Store, password string, parts []volumes.Part) (volumes.Contents, error) {
	c := volumes.Contents{Parts: parts}
	r, err := w.ownRepository(store, password)
	if err == nil {
		err = w.initOnce(ctx, store, r)
	}
	switch {
	case err != nil:
	case w.Method == workload.Dump:
		err = w.dump(ctx, r, &c)
	case w.Method == workload.Pause:
		err = w.copyPaused(ctx, r, &c)
	case w.Method == workload.Live:
		c.Warnings, err = liveWarnings(parts), w.copy(ctx, r, &c, "copying")
	default:
		err = fmt.Errorf("unknown method %q", w.Method)
	}
	return c, err
}

// initOnce asks the store and not restic, because each run of restic spends half a second on its key.
func (w *worker) initOnce(ctx context.Context, store snapshot.Store, r *restic.Repository) error {
	if dir, ok := store.(*file.Store); ok { // its disk may not be mounted
		if err := dir.Ready(ctx); err != nil {
			return err
		}
	}
	if found, err := exists(ctx, store, r.Path+"/config"); found || err != nil {
		return err
	}
	// A new key would make the data that is there unreadable.
	if found, err := exists(ctx, store, r.Path+"/data/"); err != nil {
		return err
	} else if found {
		return fmt.Errorf("repository %s has no config file. Restore that file, or remove %s to begin a new repository", r.Path, statePath(w.Host, "volume.key"))
	}
	w.step("creating the repository in %s", store.URL())
	// An interrupted creation leaves a key that would not match the new config.
	for old, err := range store.List(ctx, r.Path+"/keys/") {
		if err == nil {
			err = store.Delete(ctx, old.Name)
		}
		if err != nil {
			return err
		}
	}
	err := r.Init(ctx)
	if err != nil && strings.Contains(err.Error(), "BucketExists") {
		return initByUpload(ctx, store, *r)
	}
	return err
}

// initByUpload creates the repository on disk and uploads it. restic 0.14 cannot create one with
// credentials that are limited to a prefix, because it first asks whether the bucket exists.
func initByUpload(ctx context.Context, store snapshot.Store, r restic.Repository) error {
	dir := filepath.Join(r.CacheDir, "init")
	if err := durable.Remove(dir); err != nil {
		return err
	}
	defer durable.Remove(dir) //nolint:errcheck // it has only an encrypted key, and the next call removes it
	r.Backend = restic.Backend{URL: dir}
	if err := r.Init(ctx); err != nil {
		return err
	}
	keys, _ := fs.Glob(os.DirFS(dir), r.Path+"/keys/*") // the pattern is valid
	for _, name := range append(keys, r.Path+"/config") {
		data, err := fs.ReadFile(os.DirFS(dir), name)
		if err == nil {
			err = store.Put(ctx, name, func(w io.Writer) error { _, err := w.Write(data); return err })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func exists(ctx context.Context, store snapshot.Store, prefix string) (bool, error) {
	for _, err := range store.List(ctx, prefix) {
		return err == nil, err
	}
	return false, nil
}

func (w *worker) copy(ctx context.Context, r *restic.Repository, c *volumes.Contents, verb string) error {
	for i, p := range c.Parts {
		w.reportProgress(r, verb+" "+p.Data.String())
		s, err := r.Backup(ctx, p.Path, "swarmdr")
		if err != nil {
			return fmt.Errorf("copy %s: %w", p.Data, err)
		}
		c.Parts[i].Snapshot, c.Bytes = s.ID, c.Bytes+s.Bytes
	}
	return nil
}

// copyPaused first copies the live data, so that the pause covers only what has changed since.
func (w *worker) copyPaused(ctx context.Context, r *restic.Repository, c *volumes.Contents) error {
	first := volumes.Contents{Parts: slices.Clone(c.Parts)}
	if err := w.copy(ctx, r, &first, "preparing"); err != nil {
		return err
	}
	err := w.whilePaused(ctx, func(ctx context.Context) error { return w.copy(ctx, r, c, "copying") })
	_ = r.Forget(ctx, first.SnapshotIDs(), false) // a snapshot without a record only takes space
	return err
}

func (w *worker) dump(ctx context.Context, r *restic.Repository, c *volumes.Contents) error {
	tasks, err := w.tasks(ctx)
	if err != nil {
		return err
	}
	if len(tasks) != 1 {
		return fmt.Errorf("a dump needs exactly one running task of the service on the node, but there are %d", len(tasks))
	}
	for attempt := 1; ; attempt++ {
		w.reportProgress(r, "dumping")
		s, err := r.BackupStream(ctx, "swarmdr", func(ctx context.Context, to io.Writer) error { return w.runDump(ctx, tasks[0], to) })
		if !errors.Is(err, engine.ErrOutputUncertain) || attempt == dumpAttempts {
			c.Dump, c.Bytes, c.DumpComplete = s.ID, s.Bytes, err == nil
			return err
		}
		w.step("repeating the dump, because its end may be missing")
	}
}

const dumpAttempts = 3

func (w *worker) runDump(ctx context.Context, task engine.Container, to io.Writer) error {
	counted := &countingWriter{w: to}
	err := w.engine.Exec(ctx, task.ID, w.Command, nil, counted)
	if err == nil && counted.n == 0 {
		err = errors.New("the command wrote nothing to its standard output")
	}
	if err != nil {
		return fmt.Errorf("dump in %s: %w", task.Name, err)
	}
	return nil
}

type countingWriter struct {
	w io.Writer
	n int
}

func (c *countingWriter) Write(p []byte) (int, error) {
	c.n += len(p)
	return c.w.Write(p)
}

// databaseFiles are patterns of the files by which a database is recognized.
var databaseFiles = [][2]string{
	{"PG_VERSION", "PostgreSQL"}, {"ibdata1", "MySQL or MariaDB"}, {"WiredTiger", "MongoDB"}, {"appendonlydir", "Redis"},
	{"MANIFEST-[0-9]*", "LevelDB or RocksDB"}, {"*.sqlite", "SQLite"}, {"*.sqlite3", "SQLite"}, {"*.db", "SQLite or BoltDB"},
}

// liveWarnings looks for databases near the top of each mount.
func liveWarnings(parts []volumes.Part) (warnings []string) {
	for _, p := range parts {
		if name := findDatabase(p.Path, 3); name != "" {
			warnings = append(warnings, fmt.Sprintf("%s has files of %s, and a live copy of a database may be unusable. Set the label %s or %s.",
				p.Data, name, workload.DumpLabel, workload.PauseLabel))
		}
	}
	return warnings
}

// findDatabase reads only the first entries of each directory, because a volume may have millions.
func findDatabase(path string, depth int) string {
	const maxEntries = 40
	for _, known := range databaseFiles {
		if matches, _ := filepath.Match(known[0], filepath.Base(path)); matches {
			return known[1]
		}
	}
	if info, err := os.Lstat(path); err != nil || !info.IsDir() || depth == 0 {
		return ""
	}
	dir, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(maxEntries) // this is only a hint
	for _, name := range names {
		if found := findDatabase(filepath.Join(path, name), depth-1); found != "" {
			return found
		}
	}
	return ""
}

// forget removes each snapshot from the store that has it.
func (w *worker) forget(ctx context.Context) error {
	password, err := w.ownPassword()
	if err != nil {
		return err
	}
	stores, failed := w.Host.Stores()
	for _, store := range stores {
		failed = errors.Join(failed, w.forgetIn(ctx, store, password))
	}
	return failed
}

func (w *worker) forgetIn(ctx context.Context, store snapshot.Store, password string) error {
	r, err := w.ownRepository(store, password)
	if err != nil {
		return err
	}
	var ids []string
	for o, err := range store.List(ctx, r.Path+"/snapshots/") {
		if err != nil {
			return err
		}
		if id := strings.TrimPrefix(o.Name, r.Path+"/snapshots/"); slices.Contains(w.Snapshots, id) {
			ids = append(ids, id)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	w.step("removing expired data from %s", store.URL())
	return r.Forget(ctx, ids, true)
}
