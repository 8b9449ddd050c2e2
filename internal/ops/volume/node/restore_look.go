package node

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/datadir"
)

// lookTimeout limits the measuring, because a share may have millions of files.
const lookTimeout = 10 * time.Second

// Origin is the evidence of where the files of a mount on a node's own disk come from.
type Origin struct {
	workload.Data
	// FileSystem is as in a volumes.Measurement. Created is the result of inUseSince.
	FileSystem string    `json:"file_system"`
	Created    time.Time `json:"created,omitzero"`
	// Rearranged is when one of its directories last gained or lost an entry.
	Rearranged time.Time `json:"rearranged,omitzero"`
	// Digest is a volumes.Digest.Sum. It is set only if the files may be those of the backup.
	Digest string `json:"digest,omitempty"`
}

// sight is what a look at one target has found. Its Data is zero if the files cannot be read.
type sight struct {
	volumes.Part
	digest string
}

// measureFound sets Result.Measured and Result.Origins for the targets whose backups have files. The former lacks those that take
// too long or cannot be read.
func (rs *restorer) measureFound(targets []target) {
	targets = slices.DeleteFunc(slices.Clone(targets), func(t target) bool { return t.Files == 0 || t.path == "" || t.resumed })
	digests := rs.measureAll(targets)
	for _, t := range targets {
		if !t.isOnShare() {
			rs.result.Origins = append(rs.result.Origins, Origin{t.Data, describeFileSystem(t.path), inUseSince(t.path), lastRearranged(t.path), digests[t.Data]})
		}
	}
}

// maxAgedEntries limits the searches for an old file and for a new directory.
const maxAgedEntries = 5000

// inUseSince returns since when a directory has had one of its present files, or the zero time if its file system does not tell. The
// age of the directory is not enough, because it may come from the image of the host.
func inUseSince(top string) time.Time {
	var oldest time.Time
	entries := 0
	_ = filepath.WalkDir(top, func(file string, e fs.DirEntry, err error) error {
		if entries++; err != nil || entries > maxAgedEntries {
			return fs.SkipAll
		}
		if e.Name() == "dump.rdb" || e.Name() == "appendonlydir" { // Redis replaces all its files
			oldest = time.Time{}
			return fs.SkipAll
		}
		if created := birthTime(file); !e.IsDir() && !created.IsZero() && (oldest.IsZero() || created.Before(oldest)) {
			oldest = created
		}
		return nil
	})
	return slices.MaxFunc([]time.Time{birthTime(top), oldest}, time.Time.Compare)
}

func lastRearranged(top string) (newest time.Time) {
	entries := 0
	_ = filepath.WalkDir(top, func(_ string, e fs.DirEntry, err error) error {
		if entries++; err != nil || entries > maxAgedEntries {
			return fs.SkipAll
		}
		if info, err := e.Info(); err == nil && e.IsDir() && info.ModTime().After(newest) {
			newest = info.ModTime()
		}
		return nil
	})
	return newest
}

func (rs *restorer) measureAll(targets []target) map[workload.Data]string {
	sights := make(chan sight, len(targets))
	for _, t := range targets {
		go func() { sights <- rs.measureTarget(t) }()
	}
	digests := map[workload.Data]string{}
	timeout := time.After(lookTimeout)
	for range targets {
		select {
		case found := <-sights:
			if found.Data != (workload.Data{}) {
				rs.result.Measured = append(rs.result.Measured, found.Part)
				digests[found.Data] = found.digest
			}
		case <-timeout:
			return digests
		}
	}
	return digests
}

func (rs *restorer) measureTarget(t target) sight {
	found := sight{Part: volumes.Part{Data: t.Data}}
	if pathExists(t.stagingDir()) { // what an interrupted restore has left is not the data
		return found
	}
	s := source{Data: t.Data, location: t.location, own: t.own, databases: map[string]bool{}}
	if t.Database != "" {
		s.addDatabases(s)
	}
	var err error
	if found.Measurement, err = s.measure(time.Time{}, rs.ExcludeFiles); err != nil {
		return sight{}
	}
	if !t.isOnShare() && found.MayHaveSameFiles(t.Measurement) {
		found.digest = digestOf(t.path, append(s.ownPatterns(), rs.ExcludeFiles...))
	}
	return found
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
