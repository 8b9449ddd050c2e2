package inventory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Data has shrunk sharply if less than half is left. Below these amounts, it must vanish to count.
const (
	minComparedBytes = 4 << 10
	minComparedFiles = 10
)

// NoteUsage sets the periods of use in a new backup of the item. begun is when its run began, so that data which came
// into use on two nodes does so at one time.
func (it *Item) NoteUsage(b *volumes.Backup, begun time.Time) {
	for i, p := range b.Parts {
		old, found := it.Backup.Usage(p.Data)
		p.Idle = !slices.Contains(it.InUse, p.Data)
		p.UsedSince = old.UsedSince
		p.UsedUntil = old.UsedUntil
		if !p.Idle {
			p.UsedUntil = b.Started
		}
		if !p.Idle && (!found || old.Idle) {
			p.UsedSince = begun.UTC()
		}
		b.Parts[i] = p
	}
}

// compares reports whether a part can make a backup suspect.
func (s *Service) compares(p volumes.Part) bool {
	return s.Compares(p.Data, p.Target) && (p.Database != "" || !workload.IsTransientMount(p.Data, p.Target))
}

// accepts reports whether the settings now allow all that has made a backup suspect.
func (s *Service) accepts(b *volumes.Backup) bool {
	isCompared := func(p volumes.Part) bool { return slices.Contains(b.Shrunk, p.Target) && s.compares(p) }
	if len(b.Shrunk) > 0 {
		return !slices.ContainsFunc(b.Parts, isCompared)
	}
	return s.Policy != nil && s.Policy.Varies
}

// Compare marks a new backup of an item as suspect if it differs too much from the last good one. It
// stays suspect until a restore, because data that was emptied may grow again. find returns the backup
// with a name, or nil.
func (s *Service) Compare(it *Item, b *volumes.Backup, find func(name string) *volumes.Backup) {
	s.compareWithItem(it, b, find)
	for _, p := range b.Parts {
		if s.shares[p.Data] == nil {
			continue
		}
		for _, reason := range s.compareShared(b, p, find) {
			if slices.Contains(b.Suspect, reason) {
				continue
			}
			old, _ := s.SharedBackup(p.Data).Part(p.Data)
			if len(b.Shrunk) == len(b.Suspect) && old.Database == "" && old.Dumped == "" {
				b.Shrunk = append(slices.Clip(b.Shrunk), p.Target)
			} else {
				b.Shrunk = nil
			}
			b.Suspect = append(slices.Clip(b.Suspect), reason)
			b.ComparedWith = cmp.Or(b.ComparedWith, cmp.Or(it.Good, it.Left, b).NodeID)
		}
	}
}

// staysSuspect reports whether the next backup of an item inherits the doubts about its newest one.
func (s *Service) staysSuspect(it *Item) bool {
	b := it.Backup
	if b == nil || len(b.Suspect) == 0 || b.Service != s.Name || it.hasOnlyFailedOver() {
		return false
	}
	return !s.accepts(b) && !LacksOnlyPause(b)
}

// compareWithItem compares all but the sizes of the shared parts.
func (s *Service) compareWithItem(it *Item, b *volumes.Backup, find func(name string) *volumes.Backup) {
	restored := map[workload.Data]*volumes.Backup{}
	for _, p := range b.Parts {
		if h := s.shares[p.Data]; h != nil {
			if h.wasRestored(b, p) && (it.isOnShare || (it.Backup != nil && it.Left == nil && isOnlyAbout(it.Backup, p.Data))) {
				restored[p.Data] = nil
			}
		} else if old, _ := it.Backup.Part(p.Data); p.Restore != "" && p.Restore != old.Restore {
			_, name, _ := strings.Cut(p.Restore, "@")
			restored[p.Data] = find(name)
		}
	}
	switch {
	case len(restored) == 0 && s.staysSuspect(it):
		b.Suspect = it.Backup.Suspect
		b.ComparedWith = it.Backup.ComparedWith
		b.Shrunk = it.Backup.Shrunk
		return
	case len(restored) == 0 && s.hasLeftData(it):
		b.Suspect = []string{describeMove(it.Left.Hostname, b.Hostname)}
		b.ComparedWith = it.Left.NodeID
		return
	}
	good := cmp.Or(it.Good, it.Left)
	if good == nil {
		return
	}
	if it.isOnShare || (it.Backup != nil && it.Backup.NodeID == good.NodeID) {
		b.Suspect = s.lostParts(it, good, b)
	}
	var shrunkFiles []string
	for _, p := range b.Parts {
		source, isRestored := restored[p.Data]
		base := cmp.Or(source, good)
		old, found := base.Part(p.Data)
		if !found || s.shares[p.Data] != nil || (!s.compares(p) && !s.compares(old)) {
			continue
		}
		if isRestored {
			base = withoutChanged(base)
		} else {
			b.Suspect = append(b.Suspect, replaced(old, p))
		}
		reason := shrunk(base, b, p)
		b.Suspect = append(b.Suspect, reason)
		if reason != "" && old.Database == "" && old.Dumped == "" {
			shrunkFiles = append(shrunkFiles, p.Target)
		}
	}
	hasHandedOver := slices.ContainsFunc(good.Parts, func(p volumes.Part) bool { return p.Database != "" && s.isCopiedElsewhere(it, b, p.Data) })
	if good.Method != workload.Live && b.Method == workload.Live && good.Service == b.Service && !hasHandedOver {
		b.Suspect = append(b.Suspect, fmt.Sprintf("%s from %s to live", methodChanged, good.Method))
	}
	b.Suspect = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(b.Suspect))), func(reason string) bool { return reason == "" })
	if len(b.Suspect) > 0 {
		b.ComparedWith = good.NodeID
	}
	if len(shrunkFiles) == len(b.Suspect) {
		b.Shrunk = shrunkFiles
	}
}

const (
	methodChanged = "the method has changed"
	serviceMoved  = "the service has moved"
)

// LacksOnlyPause reports whether a backup is suspect only because its database did not fit into the pause. Its
// data is not lost, so no message may advise a restore.
func LacksOnlyPause(b *volumes.Backup) bool {
	return len(b.Omitted) > 0 && len(b.Suspect) == 1 && strings.HasPrefix(b.Suspect[0], methodChanged)
}

// withoutChanged returns a copy that counts only the files that a restore is sure to have. A file that has changed during a
// live copy may have been created after it.
func withoutChanged(b *volumes.Backup) *volumes.Backup {
	sure := *b
	sure.Parts = slices.Clone(b.Parts)
	for i, p := range sure.Parts {
		sure.Parts[i].Files = max(p.Files-p.Changed, 0)
	}
	return &sure
}

// hasLeftData reports whether the service has left data that matters on another node.
func (s *Service) hasLeftData(it *Item) bool {
	return it.Left != nil && slices.ContainsFunc(it.Left.Parts, func(p volumes.Part) bool { return s.shares[p.Data] == nil && s.compares(p) })
}

// CompareReturned continues Compare for the data that the last good backup lacks, such as a mount that was excluded for
// a while. It compares that data with the newest good backup that has it. list returns the backups of the service.
func (s *Service) CompareReturned(it *Item, b *volumes.Backup, list func() ([]*volumes.Backup, error)) {
	good := cmp.Or(it.Good, it.Left)
	if good == nil || len(b.Suspect) > 0 {
		return
	}
	for _, p := range b.Parts {
		if good.Covers(p.Data) || s.SharedBackup(p.Data) != nil || !s.compares(p) {
			continue
		}
		all, err := list()
		if err != nil {
			b.Suspect = append(b.Suspect, fmt.Sprintf("%s could not be compared with its earlier backups", p.Data))
			continue
		}
		all = volumes.NewestFirst(all)
		i := slices.IndexFunc(all, func(old *volumes.Backup) bool {
			isSameHost := old.NodeID == good.NodeID || old.Hostname == b.Hostname
			return (isSameHost || p.Shared) && len(old.Suspect) == 0 && old.Covers(p.Data)
		})
		if i < 0 {
			continue
		}
		if old, _ := all[i].Part(p.Data); p.Restore != "" && p.Restore != old.Restore {
			continue // it has been restored since, perhaps to an earlier state
		}
		if reason := shrunk(all[i], b, p); reason != "" {
			b.Suspect = append(b.Suspect, fmt.Sprintf("%s since the backup of %s", reason, units.Time(all[i].Finished.Add(time.Second-1))))
		}
	}
	if len(b.Suspect) > 0 {
		b.ComparedWith = good.NodeID
	}
}

// lostParts describes the data of good that b lacks, unless the labels exclude it or it has moved.
func (s *Service) lostParts(it *Item, good, b *volumes.Backup) (reasons []string) {
	for _, old := range good.Parts {
		i := slices.IndexFunc(b.Parts, func(p volumes.Part) bool { return p.Target == old.Target && !good.Covers(p.Data) })
		switch {
		case b.Covers(old.Data), slices.Contains(b.Excluded, old.Data), slices.Contains(it.superseded, old.Data), !s.compares(old):
		case s.isCopiedElsewhere(it, b, old.Data):
		case i >= 0:
			reasons = append(reasons, fmt.Sprintf("the service has %s at %s in place of %s", b.Parts[i].Data, old.Target, old.Data))
		default:
			reasons = append(reasons, fmt.Sprintf("%s is no longer in the backup", old.Data))
		}
	}
	return reasons
}

func replaced(old, p volumes.Part) string {
	switch {
	case old.FileSystem != "" && old.FileSystem != p.FileSystem:
		return fmt.Sprintf("%s is on another file system than before", p.Data)
	case !old.Created.IsZero() && !old.Created.Equal(p.Created):
		return fmt.Sprintf("%s was removed and created again", p.Data)
	}
	return ""
}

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
