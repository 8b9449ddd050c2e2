package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func (i *inspector) checkLog() {
	i.checkStructure()
	if i.log == nil {
		return
	}
	i.checkUnread()
	i.checkTail()
	i.checkRaftSnapshot()
	i.checkCommit()
	i.checkKey()
	i.checkReplay()
	i.checkLeftovers()
}

// checkStructure reports the invariant that the first damage breaks. The others
// hold as far as the log was read.
func (i *inspector) checkStructure() {
	what := map[raftlog.Invariant]string{
		raftlog.Segments:  "segments are consecutive",
		raftlog.Checksums: "the checksum chain is intact",
		raftlog.Records:   "all records can be decoded",
		raftlog.Entries:   "entry indexes and terms are in sequence",
		raftlog.Snapshots: "entries begin at 1, or continue a raft snapshot",
	}
	for _, invariant := range []raftlog.Invariant{raftlog.Segments, raftlog.Checksums, raftlog.Records, raftlog.Entries, raftlog.Snapshots} {
		switch {
		case i.damage != nil && i.damage.Invariant() == invariant:
			i.damaged(string(invariant), i.damage)
		case i.log == nil:
			i.note(string(invariant), StatusSkipped, "the beginning of the log is missing")
		case i.damage != nil:
			i.note(string(invariant), StatusOK, "%s, up to the damage", what[invariant])
		default:
			i.note(string(invariant), StatusOK, "%s", what[invariant])
		}
	}
}

// checkUnread warns of damage in a part that dockerd never reads.
func (i *inspector) checkUnread() {
	if d := i.log.Unread(); d != nil {
		i.note("unread-segments", StatusWarning, "%s at byte %d: %s. dockerd skips this part and starts at the next raft snapshot, but earlier history cannot be shown",
			d.File, d.Offset, d.What)
	}
}

func (i *inspector) checkTail() {
	if torn := i.log.Torn(); torn != nil {
		i.note("torn-tail", StatusRepairable, "%s: %s; %d bytes that were never acknowledged follow byte %d", torn.File, torn.What, torn.Lost, torn.Offset)
		return
	}
	i.note("torn-tail", StatusOK, "the last record is complete")
}

func (i *inspector) checkRaftSnapshot() {
	const check = "raft-snapshot"
	base := i.log.RaftSnapshot()
	for _, broken := range i.log.BrokenSnapshots() {
		i.note(check, StatusWarning, "%s cannot be read: %s; the log is complete without it", broken.File, broken.What)
	}
	for _, name := range i.unannounced() {
		if i.damage != nil {
			i.note(check, StatusWarning, "%s may contain more than the entries before the damage", name)
			continue
		}
		i.note(check, StatusWarning, "the log does not refer to %s and is complete without it, but dockerd would start from it", name)
	}
	if index, term := i.log.Announced(); index > base.Index {
		i.note(check, StatusWarning, "the raft snapshot at index %d, term %d is recorded but has no file; the log is complete without it", index, term)
	}
	switch {
	case base.Index == 0 && i.damage != nil:
		i.note(check, StatusOK, "none before the damage")
	case base.Index == 0:
		i.note(check, StatusOK, "none yet: the log begins with the swarm")
	default:
		i.note(check, StatusOK, "%s contains everything up to index %d, term %d", base.File, base.Index, base.Term)
	}
}

// unannounced returns the raft snapshots newer than the last one with a marker
// in the log.
func (i *inspector) unannounced() []string {
	dir := strings.Replace(path.Dir(i.log.Segments()[0]), "raft/wal", "raft/snap", 1)
	names, _ := fs.Glob(i.fsys, dir+"/*.snap") // fails only for a malformed pattern
	newest, _ := i.log.Announced()
	return slices.DeleteFunc(names, func(name string) bool {
		_, hex, _ := strings.Cut(strings.TrimSuffix(path.Base(name), ".snap"), "-")
		index, err := strconv.ParseUint(hex, 16, 64)
		return err != nil || index <= newest
	})
}

// checkCommit compares indexes: raft snapshot <= commit <= last entry.
func (i *inspector) checkCommit() {
	const check = "commit-index"
	base := i.log.RaftSnapshot().Index
	last := i.log.LastIndex()
	commit := i.log.HardState().Commit
	switch {
	case commit > last:
		i.note(check, StatusDamaged, "the commit index is %d, but the last good entry is %d; %s missing", commit, last, words.Count(commit-last, "committed entry is", "committed entries are"))
	case commit < base:
		i.note(check, StatusRepairable, "the commit index is %d, before the raft snapshot at %d, so dockerd refuses to start (moby#46825)", commit, base)
	case last > commit:
		i.note(check, StatusOK, "%d; %s it and may have been acknowledged", commit, words.Count(last-commit, "entry follows", "entries follow"))
	default:
		i.note(check, StatusOK, "%d, the last entry", commit)
	}
}

// checkKey checks that the node key and the log can be decrypted.
func (i *inspector) checkKey() {
	const check = "node-key"
	switch {
	case i.log.Unencrypted():
		i.note(check, StatusOK, "not needed: Docker 1.12 did not encrypt its log")
	case i.o.NoKey:
		i.note(check, StatusSkipped, "not decrypted, as requested")
	case errors.As(i.keyErr, new(*unlock.FormatError)), errors.Is(i.keyErr, raftlog.ErrNotSwarmDir):
		i.note(check, StatusDamaged, "%v", i.keyErr)
	case i.keyErr != nil:
		i.note(check, StatusLocked, "%v", i.keyErr)
	default:
		i.note(check, StatusOK, "%s", i.keyState())
	}
}

func (i *inspector) keyState() string {
	parts := []string{"not locked"}
	if i.nodeKey.Locked() {
		parts = []string{"the unlock key decrypts the node key"}
	}
	if i.nodeKey.DEKs().HasPending() {
		parts = append(parts, "the log's key is being rotated")
	}
	if i.nodeKey.NeedsRotation() {
		parts = append(parts, "the log's key is due for rotation")
	}
	return strings.Join(parts, "; ")
}

func (i *inspector) checkReplay() {
	damage, damaged := errors.AsType[*raftlog.DamageError](i.read.Err)
	switch {
	case damaged:
		i.damaged("decryption", damage)
	case i.read.Err != nil:
		i.note("decryption", StatusDamaged, "%v", i.read.Err)
	case i.read.State != nil && i.state == nil:
		i.note("decryption", StatusSkipped, "there is no entry before the damage")
	case i.state == nil:
		i.note("decryption", StatusSkipped, "no key")
		i.note("replay", StatusSkipped, "no key")
		return
	default:
		i.note("decryption", StatusOK, "%s", describeCoverage(i.read.Coverage))
	}
	if i.state == nil {
		i.note("replay", StatusSkipped, "no state to start from")
		return
	}
	if n := len(i.state.Refused); n > 0 {
		first := i.state.Refused[0]
		i.note("replay", StatusWarning, "%s with earlier state and had no effect, as in dockerd; the first is %d: %s", words.Count(n, "entry conflicted", "entries conflicted"), first.Index, first.What)
		return
	}
	i.note("replay", StatusOK, "every entry applies cleanly; the state is at index %d", i.state.Index)
}

func describeCoverage(c raftlog.Coverage) string {
	text := fmt.Sprintf("%s decrypted and decoded", words.Count(c.Entries, "entry", "entries"))
	if c.Unreadable > 0 {
		text += fmt.Sprintf("; %d before the raft snapshot used a key that the manager has since discarded, which is normal", c.Unreadable)
	}
	return text
}

// rootKeyPath is where Docker 1.12 kept the CA key. Later versions do not remove the file.
const rootKeyPath = nodecert.Dir + "/swarm-root-ca.key"

func (i *inspector) checkLeftovers() {
	const check = "leftovers"
	before := len(i.report.Findings)
	if old := i.log.OldDirs(); len(old) > 0 {
		i.note(check, StatusWarning, "unencrypted secrets from an older Docker Engine are in %s", strings.Join(old, ", "))
	}
	if i.log.Unencrypted() {
		i.note(check, StatusWarning, "the log is from Docker 1.12 or a development build and contains unencrypted secrets")
	}
	if _, err := fs.Stat(i.fsys, rootKeyPath); err == nil {
		i.note(check, StatusWarning, "%s from Docker 1.12 contains the unencrypted CA key", rootKeyPath)
	}
	if len(i.report.Findings) == before {
		i.note(check, StatusOK, "no unencrypted files are left next to the log")
	}
}
