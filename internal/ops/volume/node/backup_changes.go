package node

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// changes are what a live copy needs to equal a later listing.
type changes struct {
	now listing
	// paths are sorted, so each directory precedes its contents.
	paths []string
	// bytes is the disk space of their copy.
	bytes int64
}

// changesOf returns the entries of now that the live copy lacks or has in an outdated state. If the root was not
// uploaded, it returns all entries.
func (c *liveCopy) changesOf(now listing) changes {
	found := changes{now: now}
	linked := map[fileID]bool{}
	isCurrent := func(path string, e entry) bool {
		old, wasListed := c.before.entries[path]
		switch {
		case len(c.uploads) == 0, !wasListed:
			return false
		case c.fallback == readerLock && c.isSQLiteInWALMode(path): // only for the estimate
			return true
		case e.doubtful && c.fallback == allFiles, e.doubtful && c.isInDatabase(path) && !c.locked[path]:
			return false
		case old.isSame(e) && !c.inexact[path]:
			return true
		default:
			isUploaded := e.isRegular() && old.id == e.id && !c.absent[path]
			return c.fallback > allFiles && isUploaded && c.isLog(path)
		}
	}
	for path, e := range now.entries {
		if !isCurrent(path, e) && !c.staysLive(path) {
			found.paths = append(found.paths, path)
			linked[e.id] = linked[e.id] || e.hasLinks
			if !e.isDir() {
				found.bytes += e.allocated
			}
		}
	}
	for path, e := range now.entries { // the names of one file must be restored together to stay linked
		if linked[e.id] && e.hasLinks && isCurrent(path, e) && !c.staysLive(path) {
			found.paths = append(found.paths, path)
		}
	}
	slices.Sort(found.paths)
	return found
}

// findBusy returns the files that were written in place during the upload, apart from logs and recognized databases.
func (c *liveCopy) findBusy() (busy []string) {
	for path, e := range c.after.entries {
		old := c.before.entries[path]
		isWritten := e.mtime != old.mtime || e.size != old.size
		if isWritten && e.isRegular() && e.id == old.id && !c.isInDatabase(strings.TrimSuffix(path, "-shm")) && !c.isLog(path) {
			busy = append(busy, path)
		}
	}
	return busy
}

// setScope restricts the pause to what a fallback copies.
func (in *instant) setScope(f fallback) {
	for _, c := range in.roots {
		c.fallback = f
		c.scope = nil
		if f <= changedFiles || f == nothingFits {
			continue
		}
		c.scope = map[string]bool{}
		c.skipsDatabases = in.MayStayLive
		for _, s := range in.sources { // the local copy has the directories of all mounts
			if s.isFile {
				s.path = filepath.Dir(s.path)
			}
			c.addToScope(s.path)
		}
		if !c.skipsDatabases {
			c.addToScope(slices.Collect(maps.Keys(c.databases))...)
		}
		if f != recognizedDatabases {
			c.addToScope(c.busy...)
		}
	}
}

func (c *liveCopy) addToScope(paths ...string) {
	for _, path := range paths {
		for ; !c.scope[path]; path = filepath.Dir(path) {
			c.scope[path] = true
		}
	}
}

func (c *liveCopy) isOutOfScope(path string) bool {
	if c.scope == nil || c.scope[path] {
		return false
	}
	return c.skipsDatabases || !c.isInDatabase(path)
}

// staysLive reports whether the backup keeps a path as it was uploaded, whatever has happened to it since.
func (c *liveCopy) staysLive(path string) bool {
	return c.isOutOfScope(path) || isWithinAny(path, c.repaired)
}

// onlyLogs reports whether every change is to a log file, or to a directory that has gained or lost a log file.
func (c *liveCopy) onlyLogs(found changes) bool {
	rotatedIn := map[string]bool{}
	for _, pair := range [][2]listing{{c.before, found.now}, {found.now, c.before}} {
		for path, e := range pair[0].entries {
			if pair[1].entries[path].id == e.id {
				continue
			}
			if !c.isLog(path) {
				return false
			}
			rotatedIn[filepath.Dir(path)] = true
		}
	}
	return !slices.ContainsFunc(found.paths, func(path string) bool { return !c.isLog(path) && !rotatedIn[path] })
}

// The speeds of a local copy on a fast disk. A slower one exceeds the limit of the pause, which then ends.
const (
	copiedBytesPerSecond = 400e6
	copiedFilesPerSecond = 20e3
)

// duration estimates the local copy, without the listing that precedes it.
func (c changes) duration(hasReflinks bool) time.Duration {
	seconds := float64(len(c.paths)) / copiedFilesPerSecond
	if !hasReflinks {
		seconds += float64(c.bytes) / copiedBytesPerSecond
	}
	return time.Duration(seconds * float64(time.Second))
}

// estimate returns the likely duration of the pause for some roots. It is zero if nothing must be copied.
func estimate(roots []*liveCopy) time.Duration {
	var copying time.Duration
	for _, c := range roots {
		copying += c.changesOf(c.after).duration(mayHaveReflinks(c.path))
	}
	if copying == 0 {
		return 0
	}
	return estimateListing(roots, (*liveCopy).isOutOfScope) + copying
}

// estimateListing returns the likely duration of the listing during a pause.
func estimateListing(roots []*liveCopy, skips func(*liveCopy, string) bool) (total time.Duration) {
	for _, c := range roots {
		perEntry := min(c.before.took, c.after.took) / 2 / time.Duration(len(c.after.entries))
		for path := range c.after.entries {
			if !skips(c, path) {
				total += perEntry
			}
		}
	}
	return total
}
