package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/moby/swarmkit/v2/api"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
)

// Amend appends one committed entry with these actions to a copy of a swarm directory, as if the swarm
// had agreed on them last. This also commits all entries before it. For a removal only the ID of the
// object matters.
//
// Use it on a copy, never on a live directory: a dockerd that starts on it diverges from its peers.
// dec and enc must use the directory's own key. The errors come from [Open] and the file system.
func Amend(dir string, dec Decrypter, enc Encrypter, actions []Action) error {
	l, err := Open(os.DirFS(dir), dec)
	if err != nil {
		return err
	}
	if l.Torn() != nil || l.Unencrypted() {
		return fmt.Errorf("amend raft log in %s: its end is torn, or it is unencrypted", dir)
	}
	next := l.LastIndex() + 1
	plain, err := encodeActions(next, actions)
	if err != nil {
		return err
	}
	data, err := enc.Encrypt(plain)
	if err != nil {
		return fmt.Errorf("encrypt entry: %w", err)
	}
	old := l.HardState()
	st := raftpb.HardState{Term: max(old.Term, l.LastTerm()), Vote: old.Vote, Commit: next}
	entry := raftpb.Entry{Term: l.LastTerm(), Index: next, Type: raftpb.EntryNormal, Data: data}
	return appendEntry(filepath.Join(dir, l.layout.wal), l.LastTerm(), st, entry)
}

// encodeActions returns the encoding of an api.InternalRaftRequest with these actions.
func encodeActions(id uint64, actions []Action) ([]byte, error) {
	message := binary.AppendUvarint([]byte{requestID << 3}, id)
	for _, a := range actions {
		at := rank(a.Object.Kind)
		if at < 0 || a.Object.ID == "" {
			return nil, fmt.Errorf("amend raft log: %s is not an object", a.Object)
		}
		raw := a.Object.raw
		if a.Op == Remove {
			raw = appendField(nil, fieldID, []byte(a.Object.ID))
		}
		kind, ok := kindOfOp(a.Op)
		if !ok {
			return nil, fmt.Errorf("amend raft log: unknown operation %q", a.Op)
		}
		action := binary.AppendUvarint([]byte{actionKind << 3}, uint64(kind))
		message = appendField(message, requestAction, appendField(action, kinds[at].action, raw))
	}
	return message, nil
}

func kindOfOp(op Op) (api.StoreActionKind, bool) {
	for _, kind := range []api.StoreActionKind{api.StoreActionKindCreate, api.StoreActionKindUpdate, api.StoreActionKindRemove} {
		if opOf(kind) == op {
			return kind, true
		}
	}
	return 0, false
}

// appendEntry lets etcd start at the last entry, so that it reads only the last
// segment and keeps no entries in memory. It does not matter that the log has no
// marker of a raft snapshot at that index.
func appendEntry(dir string, term uint64, st raftpb.HardState, entry raftpb.Entry) error {
	w, err := wal.Open(nil, dir, walpb.Snapshot{Index: entry.Index - 1, Term: term})
	if err != nil {
		return fmt.Errorf("open log: %w", err)
	}
	_, _, _, err = w.ReadAll()
	if err == nil || errors.Is(err, wal.ErrSnapshotNotFound) {
		err = w.Save(st, []raftpb.Entry{entry})
	}
	if err := errors.Join(err, w.Close()); err != nil {
		return fmt.Errorf("append entry: %w", err)
	}
	return nil
}
