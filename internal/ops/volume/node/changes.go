package node

import (
	"maps"
	"path/filepath"
	"slices"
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
func (b *backup) changesOf(c *liveCopy, now listing) changes {
	now = c.withRepairedAsUploaded(now)
	found := changes{now: now}
	linked := map[fileID]bool{}
	isCurrent := func(path string, e entry) bool {
		old, wasListed := c.before.entries[path]
		switch {
		case len(c.uploads) == 0, !wasListed:
			return false
		case isWithinAny(path, c.repaired):
			return true
		case e.doubtful && (!b.isRelaxed || c.isInDatabase(path)):
			return false
		case old.isSame(e) && !c.inexact[path]:
			return true
		default:
			isUploaded := e.isRegular() && old.id == e.id && !c.absent[path]
			return b.isRelaxed && b.MayStayLive && isUploaded && c.isLog(path)
		}
	}
	for path, e := range now.entries {
		if !isCurrent(path, e) {
			found.paths = append(found.paths, path)
			linked[e.id] = e.hasLinks
			if !e.isDir() {
				found.bytes += e.allocated
			}
		}
	}
	for path, e := range now.entries { // the names of one file must be restored together to stay linked
		if linked[e.id] && e.hasLinks && isCurrent(path, e) {
			found.paths = append(found.paths, path)
		}
	}
	slices.Sort(found.paths)
	return found
}

// withRepairedAsUploaded returns now, with the entries in the repaired directories replaced by the entries of
// c.before that were uploaded.
func (c *liveCopy) withRepairedAsUploaded(now listing) listing {
	if len(c.repaired) == 0 {
		return now
	}
	now.entries = maps.Clone(now.entries)
	maps.DeleteFunc(now.entries, func(path string, _ entry) bool { return isWithinAny(path, c.repaired) })
	for path, e := range c.before.entries {
		if isWithinAny(path, c.repaired) && !c.absent[path] {
			e.hasLinks = false
			now.entries[path] = e
		}
	}
	return now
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
