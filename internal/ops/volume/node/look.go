package node

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/datadir"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// Sight is what a node has in a mount. It has facts, and no conclusion. All times follow the clock of the node.
type Sight struct {
	// Failure explains why the node cannot look at the mount.
	Failure
	// IsUnmounted means that the mount is a volume on a device, and that no task uses it.
	IsUnmounted bool `json:"unmounted,omitempty"`
	// Files is nil if they could not be counted in time. It is zero for a mount that does not exist.
	Files    *volumes.Measurement `json:"files,omitempty"`
	HasFiles bool                 `json:"has_files,omitempty"`
	// Digest is a volumes.Digest.Sum. It is set only if nothing else can tell the files from the backup.
	Digest string `json:"digest,omitempty"`
	// FileSystem is as in a volumes.Measurement. Created is the birth time of the directory, and OldestFile that of the
	// oldest file in it. Both are zero if the file system does not record that.
	FileSystem string    `json:"file_system,omitempty"`
	Created    time.Time `json:"created,omitzero"`
	OldestFile time.Time `json:"oldest_file,omitzero"`
	// Rearranged is when one of its directories last gained or lost an entry.
	Rearranged time.Time `json:"rearranged,omitzero"`
	// Source is the name of the backup with which the last restore has filled this directory, and Restored is its time.
	Source   string    `json:"source,omitempty"`
	Restored time.Time `json:"restored,omitzero"`
	// LastBackup is the newest Measurement.Measured that the disk with these files remembers, or zero.
	LastBackup time.Time `json:"last_backup,omitzero"`
}

func (w *worker) look(ctx context.Context) error {
	j, err := w.readJournal()
	if err != nil {
		return err
	}
	if pathExists(statePath(w.Host, keyFile)) {
		password, _ := w.ownPassword() // without it, the host counts as a new one
		w.result.KeyID = volumes.KeyID(password)
	}

	w.result.Sights = make([]Sight, len(w.Mounts))
	targets := map[int]target{}
	var present []int
	for i, m := range w.Mounts {
		t, err := w.findVisible(ctx, m)
		switch {
		case err != nil:
			w.result.Sights[i] = Sight{Failure: newFailure(err), IsUnmounted: errors.Is(err, errUnmounted)}
		case t.path == "", !pathExists(t.path):
			w.result.Sights[i].Files = &volumes.Measurement{}
		default:
			w.result.Sights[i] = w.describeOrigin(t, j)
			targets[i] = t
			present = append(present, i)
		}
	}
	for k, files := range inTime(present, func(i int) *Sight { return w.describeFiles(targets[i]) }) {
		if sight := &w.result.Sights[present[k]]; files != nil {
			sight.Files = files.Files
			sight.Digest = files.Digest
		}
	}
	return nil
}

var errUnmounted = errors.New("its device is mounted only while a task runs")

func (w *worker) findVisible(ctx context.Context, m Mount) (t target, err error) {
	t.Mount = m
	if t.location, err = w.locate(ctx, m); err != nil || t.path == "" {
		return t, err
	}
	if t.onDevice && !isMountPoint(t.path) {
		return t, errUnmounted
	}
	t.own, _ = w.ownInside(t.location) // a mount inside swarmdr's own files has no backup
	t.present, err = hasData(t.path, t.own...)
	return t, err
}

func (w *worker) describeOrigin(t target, j journal) Sight {
	s := Sight{HasFiles: t.present && !pathExists(t.stagingDir()), FileSystem: describeFileSystem(t.path)}
	if !t.isOnShare() { // the times on a share follow the clock of its server
		s.Created = birthTime(t.path)
		s.OldestFile = oldestFile(t.path)
		s.Rearranged = lastRearranged(t.path)
	}
	if backup, at := j.lastSource(t.path); !s.Created.After(at) { // a later directory only has the same name
		s.Source = backup
		s.Restored = at
	}
	if file := w.measuredFile(t.path); device(file) == device(t.path) {
		s.LastBackup = readTime(file)
	}
	return s
}

func (w *worker) describeFiles(t target) *Sight {
	s := &Sight{Files: w.measureTarget(t)}
	if s.Files != nil && !t.isOnShare() && s.Files.MayHaveSameFiles(t.Measurement) && !s.Files.IsUnchanged(t.Measurement) {
		s.Digest = digestOf(t.path, append(source{location: t.location, own: t.own}.ownPatterns(), w.ExcludeFiles...))
	}
	return s
}

func (w *worker) measuredFile(path string) string {
	return statePath(w.Host, parentsDir+"/"+digest(path)+"-measured.json")
}

// noteMeasured returns the present time, or zero if the node cannot remember it. An image of its disk from before this backup has an
// earlier one.
func (w *worker) noteMeasured(path string) time.Time {
	file := w.measuredFile(path)
	now := slices.MaxFunc([]time.Time{time.Now().UTC(), readTime(file)}, time.Time.Compare) // the clock may have been set back
	if errors.Join(durable.MkdirAll(filepath.Dir(file)), durable.WriteJSON(file, now)) != nil {
		return time.Time{}
	}
	return now
}

// readTime returns zero for a file that is missing or damaged.
func readTime(file string) time.Time {
	at, _ := durable.ReadJSON[time.Time](file, "the time of the last backup")
	if at == nil {
		return time.Time{}
	}
	return *at
}

// maxAgedEntries limits the searches for an old file and for a new directory.
const maxAgedEntries = 5000

// oldestFile returns the birth time of the oldest file, or zero if there is none or it proves nothing.
func oldestFile(top string) time.Time {
	var oldest time.Time
	entries := 0
	_ = filepath.WalkDir(top, func(file string, e fs.DirEntry, err error) error {
		if entries++; err != nil || entries > maxAgedEntries {
			return fs.SkipAll
		}
		if e.Name() == redisSave || e.Name() == "appendonlydir" { // Redis replaces all its files
			oldest = time.Time{}
			return fs.SkipAll
		}
		if created := birthTime(file); !e.IsDir() && !created.IsZero() && (oldest.IsZero() || created.Before(oldest)) {
			oldest = created
		}
		return nil
	})
	return oldest
}

func lastRearranged(top string) (newest time.Time) {
	visitFirstEntries(top, func(info fs.FileInfo) {
		if info.IsDir() && info.ModTime().After(newest) {
			newest = info.ModTime()
		}
	})
	return newest
}

func visitFirstEntries(top string, visit func(fs.FileInfo)) {
	entries := 0
	_ = filepath.WalkDir(top, func(_ string, e fs.DirEntry, err error) error {
		if entries++; err != nil || entries > maxAgedEntries {
			return fs.SkipAll
		}
		if info, err := e.Info(); err == nil {
			visit(info)
		}
		return nil
	})
}

// digestOf returns "" if a file cannot be read.
func digestOf(top string, exclude []string) string {
	d := volumes.Digest{}
	err := filepath.WalkDir(top, func(file string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, _ := filepath.Rel(top, file) // both are absolute
		isLeftOut := file != top && (datadir.IsDeletedOnNFS(file) || workload.MatchesFile(exclude, name))
		switch {
		case isLeftOut && e.IsDir():
			return fs.SkipDir
		case isLeftOut:
			return nil
		}
		return addEntry(d, name, file, e.Type())
	})
	if err != nil {
		return ""
	}
	return d.Sum()
}

func addEntry(d volumes.Digest, name, file string, kind fs.FileMode) error {
	if kind&fs.ModeSymlink != 0 {
		target, err := os.Readlink(file)
		d.AddLink(name, target)
		return err
	}
	if !kind.IsRegular() {
		return nil
	}
	f, err := os.OpenFile(file, safeReadFlags, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return d.AddFile(name, f)
}
