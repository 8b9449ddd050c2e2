package inventory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// A new backup is compared piece by piece. Local data has the history of its item, and data on a share has the history of
// that share, whichever service and node have copied it. For both, comparePart compares a part with its last good copy, or
// with the backup that has been restored since.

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
		if !p.Idle && (!found || old.Idle || showsMove(it.Backup)) { // the service may have been back on its data meanwhile
			p.UsedSince = begun.UTC()
		}
		b.Parts[i] = p
	}
}

// compares reports whether a part can make a backup suspect.
func (s *Service) compares(p volumes.Part) bool {
	return s.Compares(p.Data, p.Target) && (p.Database != "" || !workload.IsTransientMount(p.Data, p.Target))
}

// past is what a part of a new backup is compared with.
type past struct {
	// base may be nil, or lack the part.
	base       *volumes.Backup
	isRestored bool
	// doubts are those that the part inherits from its share.
	doubts []volumes.Doubt
}

func (s *Service) pastOf(it *Item, b *volumes.Backup, p volumes.Part, find func(name string) *volumes.Backup) past {
	was := past{base: cmp.Or(it.Good, it.Left)}
	last, _ := it.Backup.Part(p.Data)
	hasNewRestore := p.Restore != "" && p.Restore != last.Restore
	if old, _ := was.base.Part(p.Data); last.Restore != "" && last.Restore != old.Restore && isUndoubted(it.Backup, p.Data) {
		was.base = it.Backup // it has the restored data, and is suspect only for another mount
	}
	if h := s.shares[p.Data]; h != nil {
		was = past{base: h.good, isRestored: h.isRestored}
		last, _ = h.backups[0].Part(p.Data)
		isSameNode := h.backups[0].NodeID == b.NodeID // each node knows only the restores that it has made
		hasNewRestore = isSameNode && p.Restore != "" && p.Restore != last.Restore
	}
	var source *volumes.Backup
	if _, name, found := strings.Cut(p.Restore, "@"); found && (hasNewRestore || was.isRestored) {
		source = s.AsMounted(find(name))
	}
	if s.isEnough(source.CopyOf(p.Data).Gaps(), was.base.CopyOf(p.Data)) {
		was.isRestored = was.isRestored || hasNewRestore
		if source != nil && (source.Covers(p.Data) || !p.Shared) {
			was.base = source
		}
	}
	if !was.isRestored {
		was.doubts = s.ShareDoubts(p.Data)
	} else if was.base != nil {
		was.base = withoutChanged(was.base)
	}
	return was
}

func isUndoubted(b *volumes.Backup, d workload.Data) bool {
	return !b.HasOnlySentences() && !isAnyAbout(b.Doubts, d)
}

func isAnyAbout(doubts []volumes.Doubt, d workload.Data) bool {
	return slices.ContainsFunc(doubts, func(doubt volumes.Doubt) bool { return doubt.Data == d || doubt.Data == workload.Data{} })
}

// Compare adds the doubts about a new backup of an item. find returns the backup with a name, or nil.
func (s *Service) Compare(it *Item, b *volumes.Backup, find func(name string) *volumes.Backup) {
	var local, shared []volumes.Doubt
	var restored []workload.Data
	for _, p := range b.Parts {
		was := s.pastOf(it, b, p, find)
		if s.shares[p.Data] == nil {
			local = append(local, s.comparePart(was, b, p)...)
		} else {
			shared = append(shared, s.comparePart(was, b, p)...)
		}
		if was.isRestored {
			restored = append(restored, p.Data)
		}
	}
	good := cmp.Or(it.Good, it.Left)
	inherited := s.outlasting(it, s.localDoubts(it), restored)
	inherited = slices.DeleteFunc(inherited, func(doubt volumes.Doubt) bool {
		return doubt.Kind == volumes.MethodChanged && b.Method != workload.Live
	})
	local = slices.DeleteFunc(local, func(doubt volumes.Doubt) bool { return isAnyAbout(inherited, doubt.Data) })
	switch {
	case len(inherited) > 0 && len(s.ownDoubts(it)) > 0:
		b.AddDoubts(it.Backup.ComparedWith, slices.Concat(inherited, local)...)
	case len(inherited) > 0:
		b.AddDoubts(it.Left.NodeID, slices.Concat(inherited, local)...)
	case good != nil:
		b.AddDoubts(good.NodeID, slices.Concat(local, s.lostParts(it, good, b), s.changedMethod(it, good, b))...)
	}
	b.AddDoubts(cmp.Or(good, b).NodeID, shared...)
}

// comparePart returns the doubts about a part of b, for local and shared data alike.
func (s *Service) comparePart(was past, b *volumes.Backup, p volumes.Part) (doubts []volumes.Doubt) {
	old, found := was.base.Part(p.Data)
	old.Target = p.Target // base may belong to another service
	switch {
	case !s.compares(p) && !s.compares(old):
		return nil
	case len(was.doubts) > 0, !found:
		return was.doubts
	}
	add := func(kind volumes.DoubtKind, text string) {
		if text != "" {
			doubts = append(doubts, volumes.Doubt{Kind: kind, Data: p.Data, Text: text})
		}
	}
	if !was.isRestored && s.shares[p.Data] == nil { // each node describes a share differently
		add(volumes.Replaced, s.replaced(was.base, b.NodeID, p))
	}
	isRestored := was.isRestored || s.wasRestoredSince(b.NodeID, p.Data, was.base.Started)
	switch {
	case isRestored: // the load of a dump changes all identities
	case isInitializedAgain(was.base, p):
		add(volumes.Replaced, fmt.Sprintf("%s has a database server that was initialized again", p.Data))
	case hasLostDatabases(old, p):
		add(volumes.Shrunk, fmt.Sprintf("%s has a database server that has lost all the databases of its users", p.Data))
	}
	add(shrinkKind(old), shrunk(was.base, b, p))
	return doubts
}

func shrinkKind(old volumes.Part) volumes.DoubtKind {
	if old.Database == "" && old.Dumped == "" {
		return volumes.FilesShrunk
	}
	return volumes.Shrunk
}

func (s *Service) changedMethod(it *Item, good, b *volumes.Backup) []volumes.Doubt {
	hasHandedOver := slices.ContainsFunc(good.Parts, func(p volumes.Part) bool { return p.Database != "" && s.isLeftToShare(it, b, p.Data) })
	if good.Method == workload.Live || b.Method != workload.Live || good.Service != b.Service || hasHandedOver {
		return nil
	}
	return []volumes.Doubt{{Kind: volumes.MethodChanged, Text: fmt.Sprintf("the method has changed from %s to live", good.Method)}}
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
			b.AddDoubts(good.NodeID, volumes.Doubt{Kind: volumes.Unverified, Data: p.Data, Text: p.Data.String() + " could not be compared with its earlier backups"})
			continue
		}
		all = volumes.NewestFirst(all)
		i := slices.IndexFunc(all, func(old *volumes.Backup) bool {
			isSameHost := old.NodeID == good.NodeID || old.Hostname == b.Hostname
			return (isSameHost || p.Shared) && old.HasGood(p.Data)
		})
		if i < 0 {
			continue
		}
		if old, _ := all[i].Part(p.Data); p.Restore != "" && p.Restore != old.Restore {
			continue // it has been restored since, perhaps to an earlier state
		}
		if reason := shrunk(all[i], b, p); reason != "" {
			text := fmt.Sprintf("%s since the backup of %s", reason, all[i].DescribeTime())
			b.AddDoubts(good.NodeID, volumes.Doubt{Kind: volumes.Shrunk, Data: p.Data, Text: text})
		}
	}
}

// lostParts returns a doubt for the data of good that b lacks, unless the labels exclude it or it has moved.
func (s *Service) lostParts(it *Item, good, b *volumes.Backup) (doubts []volumes.Doubt) {
	if !it.isOnShare && (it.Backup == nil || it.Backup.NodeID != good.NodeID) {
		return nil
	}
	for _, old := range good.Parts {
		isLeftOut := slices.Contains(b.Excluded, old.Data) || slices.Contains(it.superseded, old.Data) || s.isLeftToShare(it, b, old.Data)
		if b.Covers(old.Data) || isLeftOut || !s.compares(old) {
			continue
		}
		doubt := volumes.Doubt{Kind: volumes.Replaced, Data: old.Data, Text: old.Data.String() + " is no longer in the backup"}
		if i := slices.IndexFunc(b.Parts, func(p volumes.Part) bool { return p.Target == old.Target && !good.Covers(p.Data) }); i >= 0 {
			doubt.Data = b.Parts[i].Data
			if s.wasReplacedSince(it.NodeID, s.AsMounted(good).CopyOf(doubt.Data), good.Started) {
				continue
			}
			doubt.Text = fmt.Sprintf("the service has %s at %s in place of %s", doubt.Data, old.Target, old.Data)
		}
		doubts = append(doubts, doubt)
	}
	return doubts
}

// replaced describes a local part that is not in the place of its copy in base, or returns "".
func (s *Service) replaced(base *volumes.Backup, nodeID string, p volumes.Part) string {
	old, _ := base.Part(p.Data)
	isElsewhere := old.FileSystem != "" && !p.HasFileSystemOf(old.Measurement)
	isNew := !old.Created.IsZero() && !old.Created.Equal(p.Created)
	switch {
	case !isElsewhere && !isNew:
		return ""
	case p.IsUnchanged(old.Measurement): // as after a move of Docker's data root
		return ""
	case s.hasSurvived(base, nodeID, p):
		return ""
	case isElsewhere:
		return fmt.Sprintf("%s is on another file system than before", p.Data)
	}
	return fmt.Sprintf("%s was removed and created again", p.Data)
}

// isInitializedAgain reports whether the directory of a database server is not the one of the last good copy. The size
// does not show that, because an empty server may have more bytes than all the lost rows.
func isInitializedAgain(base *volumes.Backup, p volumes.Part) bool {
	old, _ := base.Part(p.Data)
	if len(p.Servers) == 0 {
		return false
	}
	if len(old.Servers) == 0 && old.Database == p.Database && !old.DatabaseCreated.IsZero() { // from an earlier release
		return p.DatabaseCreated.After(old.DatabaseCreated) && p.DatabaseCreated.After(base.Finished)
	}
	hasLostOne := slices.ContainsFunc(old.Servers, func(id string) bool { return !slices.Contains(p.Servers, id) })
	return hasLostOne && slices.ContainsFunc(p.Servers, func(id string) bool { return !slices.Contains(old.Servers, id) })
}

// hasLostDatabases reports whether a server is left with none of the databases that its users had. A new one does not count,
// because an intruder leaves one with the ransom note.
func hasLostDatabases(old, p volumes.Part) bool {
	hasKeptOne := slices.ContainsFunc(old.UserDatabases, func(id string) bool { return slices.Contains(p.UserDatabases, id) })
	return len(old.UserDatabases) > 0 && len(p.Servers) > 0 && !hasKeptOne
}
