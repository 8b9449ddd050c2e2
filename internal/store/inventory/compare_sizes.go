package inventory

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Data has shrunk sharply if less than half is left. Below these amounts, it must vanish to count.
const (
	minComparedBytes = 4 << 10
	minComparedFiles = 10
)

// emptyRedis is more than the bytes that the files of Redis have without any key.
const emptyRedis = 200

// shrunk describes how a part has shrunk sharply since base, or returns "". The logs of a database neither count as a
// loss nor hide one. They do count if the database is gone or new, because they may have had all its data.
func shrunk(base, b *volumes.Backup, p volumes.Part) string {
	old, _ := base.Part(p.Data)
	withLogs := shrunkWithout(base, b, p, volumes.Amount{}, volumes.Amount{})
	if p.DatabaseLogs == nil {
		return withLogs
	}
	logs := *p.DatabaseLogs
	if p.AsBefore != nil {
		logs = p.DatabaseLogsAsBefore
	}
	isGone := p.Database == "" && logs.Files == 0
	isNew := p.DatabaseCreated.After(base.Finished) && p.Restore == old.Restore
	hasTables := p.Size-logs.Size >= minComparedBytes
	compacts := p.Database == volumes.LevelDB && hasTables // its newest tables are flushed logs
	switch {
	case withLogs != "" && (isGone || isNew):
		return withLogs
	case old.DatabaseLogs != nil && !compacts:
		return shrunkWithout(base, b, p, *old.DatabaseLogs, logs)
	case shrunkWithout(base, b, p, assumedLogs(old, p), volumes.Amount{}) == "":
		return ""
	}
	return withLogs
}

// assumedLogs returns how much of an earlier part may have been logs, if no measurement shows that.
func assumedLogs(old, p volumes.Part) volumes.Amount {
	files := old.Files * 2 / 3 // an open SQLite database has three files
	switch {
	case p.Database == volumes.SQLite, p.Database == volumes.LevelDB:
		return volumes.Amount{Files: files, Size: 64 << 20}
	case p.DatabaseLogs.Files > 0:
		return volumes.Amount{Files: files, Size: 2 << 30} // two binary logs of MySQL
	}
	return volumes.Amount{}
}

// shrunkWithout compares a part without these amounts. It compares dumps with dumps, because
// the files of a database vary more than its contents. If the exclusions have changed and the node has not measured
// the data with the earlier ones, what is newly excluded counts as lost.
func shrunkWithout(base, b *volumes.Backup, p volumes.Part, oldLogs, logs volumes.Amount) string {
	old, found := base.Part(p.Data)
	total := b.Bytes
	if p.AsBefore != nil && !slices.Equal(base.ExcludedFiles, b.ExcludedFiles) {
		p.Files = p.AsBefore.Files
		p.Size = p.AsBefore.Size
		total = bytesAsBefore(b)
	} else if p.Transient != nil && old.Transient != nil {
		old.Measurement = subtract(old.Measurement, *old.Transient)
		p.Measurement = subtract(p.Measurement, *p.Transient)
	}
	old.Measurement = subtract(old.Measurement, oldLogs)
	p.Measurement = subtract(p.Measurement, logs)
	old.Measurement = withoutNAS(old.Measurement, p.Measurement)
	hasOnlyWAL := p.WAL.Files > 0 && p.Size-p.WAL.Size < minComparedBytes
	if p.WAL.Files > 0 && old.WAL.Files > 0 { // the WAL grows and shrinks with the load
		old.Measurement = subtract(old.Measurement, old.WAL)
		p.Measurement = subtract(p.Measurement, p.WAL)
	} else if hasOnlyWAL && (base.Dump == "" || b.Dump == "") { // an earlier version has not measured it apart
		return ""
	}
	what := p.Data.String()
	before := old.Size
	now := p.Size
	switch {
	case !found:
		return ""
	case base.Dump != "" && b.Dump != "" && (p.Dumped != "" || old.Snapshot == ""):
		what = "the dump"
		before = cmp.Or(base.DumpBytes, base.Bytes)
		now = b.DumpBytes
	case old.FileSystem == "" && base.Dump == "" && b.Dump == "": // an earlier version has recorded only the total
		what = "the data"
		before = base.Bytes
		now = total
	case p.Database == volumes.Redis && now > emptyRedis: // it rewrites its log, which then shrinks to the size of the data
		return ""
	case isLessThanHalf(old.Files, p.Files, minComparedFiles):
		return fmt.Sprintf("%s has shrunk from %s to %d", what, words.Count(old.Files, "file", "files"), p.Files)
	}
	if isLessThanHalf(before, now, minComparedBytes) {
		return fmt.Sprintf("%s has shrunk from %s to %s", what, units.Size(before), units.Size(now))
	}
	return ""
}

// withoutNAS corrects a measurement of an earlier version, which includes the recycle bins and snapshots of a share. It assumes
// that they have not grown since, unless that would hide an emptied share.
func withoutNAS(old, now volumes.Measurement) volumes.Measurement {
	hadData := old.Files >= minComparedFiles || old.Size >= minComparedBytes
	switch {
	case old.NAS != nil, now.NAS == nil, hadData && now.Files == 0:
		return old
	case now.NAS.Files >= volumes.MaxNASFiles: // they may have had any amount
		return subtract(old, volumes.Amount{Files: old.Files, Size: old.Size})
	}
	return subtract(old, *now.NAS)
}

func subtract(m volumes.Measurement, part volumes.Amount) volumes.Measurement {
	m.Files -= part.Files
	m.Size -= part.Size
	return m
}

// HasShrunkSince reports whether a mount or the dump has shrunk sharply since an earlier backup, whatever its data is.
func HasShrunkSince(b, earlier *volumes.Backup) bool {
	return slices.ContainsFunc(earlier.Parts, func(old volumes.Part) bool {
		p, found := b.Part(old.Data)
		p.Transient = nil
		p.DatabaseLogs = nil
		p.AsBefore = nil
		return found && shrunk(earlier, b, p) != ""
	})
}

func bytesAsBefore(b *volumes.Backup) int64 {
	total := b.Bytes
	for _, p := range b.Parts {
		if p.AsBefore != nil && !p.Nested {
			total += p.AsBefore.Size - p.Size
		}
	}
	return total
}

func isLessThanHalf(before, now, minimum int64) bool {
	return 2*now < before && (before >= minimum || now == 0)
}
