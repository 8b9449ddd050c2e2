package raftlog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
)

// KeepTail prepares a copy of a swarm directory for dockerd's own force-new-cluster. That drops the
// entries beyond the commit index on disk, even acknowledged ones. So KeepTail appends a hard state
// that commits the last entry. First it truncates a torn tail, because some Docker Engine versions
// refuse to start on it. If neither is needed, it writes nothing.
//
// Use it on a copy, never on a live directory. It refuses a log that dockerd has open. It needs no
// key. The errors come from [Open] and the file system.
func KeepTail(dir string) error { return repair(dir, (*Log).LastIndex) }

// Repair makes a log startable without committing its tail. It truncates a torn tail, on which some
// Docker Engine versions refuse to start. It also raises a commit index below the raft snapshot, on
// which raft panics (moby#46825). Like KeepTail it is for copies.
func Repair(dir string) error {
	return repair(dir, func(l *Log) uint64 { return max(l.HardState().Commit, l.RaftSnapshot().Index) })
}

func repair(dir string, commit func(*Log) uint64) error {
	l, err := Open(os.DirFS(dir), nil)
	if err != nil {
		return err
	}
	old := l.HardState()
	last := l.LastIndex()
	if old.Commit > last {
		// A torn tail cannot explain this: the hard state is written after its
		// entries.
		return &DamageError{File: l.layout.wal, What: fmt.Sprintf("commit index is %d, last entry %d", old.Commit, last)}
	}
	if err := l.cut(dir); err != nil {
		return err
	}
	if old.Commit == commit(l) {
		return nil
	}
	st := raftpb.HardState{Term: max(old.Term, l.LastTerm()), Vote: old.Vote, Commit: commit(l)}
	return appendState(filepath.Join(dir, l.layout.wal), l.RaftSnapshot(), st)
}

// cut removes a torn record. If the segment is torn in its header, it removes
// the whole file.
func (l *Log) cut(dir string) error {
	torn := l.Torn()
	if torn == nil {
		return nil
	}
	name := filepath.Join(dir, filepath.FromSlash(torn.File))
	lock, err := fileutil.TryLockFile(name, os.O_RDWR, fileutil.PrivateFileMode)
	if err != nil {
		return fmt.Errorf("lock torn segment: %w", err)
	}
	defer lock.Close()
	if l.scan.header == 0 {
		err = os.Remove(name)
	} else {
		err = lock.Truncate(torn.Offset)
	}
	if err != nil {
		return fmt.Errorf("truncate torn record: %w", err)
	}
	return nil
}

func appendState(dir string, from SnapshotInfo, st raftpb.HardState) error {
	w, err := wal.Open(nil, dir, walpb.Snapshot{Index: from.Index, Term: from.Term})
	if err != nil {
		return fmt.Errorf("open log: %w", err)
	}
	_, _, _, err = w.ReadAll()
	if err == nil {
		err = w.Save(st, nil)
	}
	if err := errors.Join(err, w.Close()); err != nil {
		return fmt.Errorf("append hard state: %w", err)
	}
	return nil
}
