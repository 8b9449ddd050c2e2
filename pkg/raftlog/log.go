package raftlog

// Self returns the manager that wrote the log. With a decrypter its address is the current one,
// otherwise the address it joined with.
func (l *Log) Self() Member { return l.self }

// HardState returns the hard state on disk.
func (l *Log) HardState() HardState {
	st := l.scan.state
	return HardState{Term: st.Term, Vote: st.Vote, Commit: st.Commit}
}

// FirstIndex returns the index of the first entry, LastIndex()+1 if there is
// none. Entries before the raft snapshot are often still there.
func (l *Log) FirstIndex() uint64 {
	if l.scan.span.count == 0 {
		return l.RaftSnapshot().Index + 1
	}
	return l.scan.span.first
}

// LastIndex returns the index of the last entry, or the raft snapshot's index if nothing follows it.
func (l *Log) LastIndex() uint64 {
	if l.ext != nil {
		return l.ext.LastIndex
	}
	return max(l.lastEntry(), l.RaftSnapshot().Index)
}

func (l *Log) lastEntry() uint64 {
	if l.scan.span.count == 0 {
		return 0
	}
	return l.scan.span.last()
}

// LastTerm returns the term of the entry at [Log.LastIndex].
func (l *Log) LastTerm() uint64 {
	if l.ext != nil {
		return l.ext.LastTerm
	}
	if term, ok := l.scan.span.term(l.LastIndex()); ok {
		return term
	}
	return l.RaftSnapshot().Term
}

// RaftSnapshot returns the newest usable raft snapshot. A new swarm has none; then it is the zero
// value.
func (l *Log) RaftSnapshot() SnapshotInfo {
	if len(l.snaps) == 0 {
		return SnapshotInfo{}
	}
	return l.snaps[0]
}

// Announced returns index and term of the newest raft snapshot with a marker in the log, zeros without
// any. dockerd writes the marker first, so after a crash the file may be missing. The log is complete
// without it.
func (l *Log) Announced() (index, term uint64) {
	for _, m := range l.scan.markers {
		if m.Index > index {
			index = m.Index
			term = m.Term
		}
	}
	return index, term
}

// Segments returns the paths of the segments that were read, in order.
func (l *Log) Segments() []string {
	paths := make([]string, len(l.scan.segments))
	for i, s := range l.scan.segments {
		paths[i] = s.path
	}
	return paths
}

// BrokenSnapshots returns raft snapshots that cannot be read, although the log
// is complete without them. They are left when a manager loses power while it
// writes one.
func (l *Log) BrokenSnapshots() []*DamageError { return l.broken }

// Torn returns where the last record was torn, nil if it was not.
func (l *Log) Torn() *TornTail { return l.scan.torn }

// Damage returns where a log opened by [OpenDamaged] is damaged, nil if it is
// intact.
func (l *Log) Damage() *DamageError { return l.damage }

// Unencrypted reports whether the log is plaintext, as Docker 1.12 and development
// builds wrote it.
func (l *Log) Unencrypted() bool { return l.layout.clear }

// OldDirs returns the directories of older log formats that are still beside the
// log, below the swarm directory. They contain unencrypted secrets.
func (l *Log) OldDirs() []string { return l.old }
