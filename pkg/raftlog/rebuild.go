package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"

	"github.com/moby/swarmkit/v2/api"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
)

// WriteRebuilt writes a log with self as its only member into dir/raft. It consists of a raft snapshot
// with st and one committed empty entry after it. Without that entry dockerd would wait for an
// election timeout before it becomes the leader. All other raft IDs ever seen count as removed.
//
// dir must exist. self keeps its raft ID and node ID and gets its new address as host:port. enc must
// use the key that will be current when dockerd starts. WriteRebuilt syncs nothing: the caller makes
// the files durable and copies the certificates. Never do this while a majority of the old managers is
// running.
//
// On an error nothing is left behind. The errors are [ErrExists], [ErrRemoved], [ErrNoCluster], or a
// file system error.
func WriteRebuilt(dir string, st *State, self Member, enc Encrypter) error {
	if err := checkRebuild(st, self); err != nil {
		return err
	}
	snap, err := st.snapshot(self, enc)
	if err != nil {
		return err
	}
	root := filepath.Join(dir, raftDir)
	err = os.Mkdir(root, 0o700)
	if errors.Is(err, fs.ErrExist) {
		return ErrExists
	}
	if err != nil {
		return fmt.Errorf("create raft directory: %w", err)
	}
	if err := writeLog(dir, snap, self, enc); err != nil {
		return errors.Join(err, os.RemoveAll(root))
	}
	return nil
}

func checkRebuild(st *State, self Member) error {
	if _, err := st.Cluster(); err != nil {
		return err
	}
	if slices.Contains(st.Removed, self.RaftID) {
		return ErrRemoved
	}
	if self.RaftID == 0 || self.NodeID == "" {
		return errors.New("rebuild raft log: raft or node ID is missing")
	}
	host, port, err := net.SplitHostPort(self.Addr)
	if err != nil || host == "" || port == "" {
		return fmt.Errorf("rebuild raft log: address %q is not host:port", self.Addr)
	}
	if st.Index == 0 || st.HighestTerm < st.Term || st.HighestTerm == 0 {
		return fmt.Errorf("rebuild raft log: index %d, term %d and highest term %d are inconsistent", st.Index, st.Term, st.HighestTerm)
	}
	return nil
}

// snapshot returns the encrypted raft snapshot of a swarm with self as its only
// manager.
func (st *State) snapshot(self Member, enc Encrypter) (*raftpb.Snapshot, error) {
	plain, err := st.content(self)
	if err != nil {
		return nil, err
	}
	data, err := enc.Encrypt(plain)
	if err != nil {
		return nil, fmt.Errorf("encrypt raft snapshot: %w", err)
	}
	return &raftpb.Snapshot{
		Data: data,
		Metadata: raftpb.SnapshotMetadata{
			ConfState: raftpb.ConfState{Voters: []uint64{self.RaftID}},
			Index:     st.Index,
			Term:      st.HighestTerm,
		},
	}, nil
}

// content returns the encoding of an api.Snapshot of version 0, with all objects as they were written.
// It makes only one copy, because a state may be large.
func (st *State) content(self Member) ([]byte, error) {
	members := api.ClusterSnapshot{
		Members: []*api.RaftMember{self.message()},
		Removed: sortedIDs(st.others(self)),
	}
	membership, err := members.Marshal()
	if err != nil {
		return nil, fmt.Errorf("encode membership: %v", err)
	}
	objects := st.Objects()
	size := 0
	for _, o := range objects {
		size += len(fieldHead(nil, rank(o.Kind)+1, len(o.raw))) + len(o.raw)
	}
	content := make([]byte, 0, size+len(membership)+4*binary.MaxVarintLen64)
	content = appendField(content, contentMember, membership)
	content = fieldHead(content, contentStore, size)
	for _, o := range objects {
		content = appendField(content, rank(o.Kind)+1, o.raw)
	}
	return content, nil
}

// others returns all raft IDs except self.RaftID.
func (st *State) others(self Member) map[uint64]bool {
	ids := map[uint64]bool{}
	for _, id := range slices.Concat(st.Removed, st.EverSeen) {
		ids[id] = true
	}
	for _, m := range st.Members {
		ids[m.RaftID] = true
	}
	delete(ids, self.RaftID)
	return ids
}

func appendField(message []byte, number int, data []byte) []byte {
	return append(fieldHead(message, number, len(data)), data...)
}

// fieldHead appends the tag and the length of a field of size bytes.
func fieldHead(message []byte, number, size int) []byte {
	message = binary.AppendUvarint(message, uint64(number)<<3|2)
	return binary.AppendUvarint(message, uint64(size))
}

func (m Member) message() *api.RaftMember {
	return &api.RaftMember{RaftID: m.RaftID, NodeID: m.NodeID, Addr: m.Addr}
}

func writeLog(dir string, snap *raftpb.Snapshot, self Member, enc Encrypter) error {
	if err := writeSnapshot(filepath.Join(dir, current.snap), snap); err != nil {
		return err
	}
	metadata, err := self.message().Marshal()
	if err != nil {
		return fmt.Errorf("encode metadata: %v", err)
	}
	empty, err := enc.Encrypt(nil)
	if err != nil {
		return fmt.Errorf("encrypt empty entry: %w", err)
	}
	w, err := wal.Create(nil, filepath.Join(dir, current.wal), metadata)
	if err != nil {
		return fmt.Errorf("create log: %w", err)
	}
	return errors.Join(writeRecords(w, snap.Metadata, self, empty), w.Close())
}

func writeRecords(w *wal.WAL, meta raftpb.SnapshotMetadata, self Member, empty []byte) error {
	marker := walpb.Snapshot{Index: meta.Index, Term: meta.Term, ConfState: &meta.ConfState}
	if err := w.SaveSnapshot(marker); err != nil {
		return fmt.Errorf("write snapshot marker: %w", err)
	}
	next := meta.Index + 1
	entries := []raftpb.Entry{{Term: meta.Term, Index: next, Type: raftpb.EntryNormal, Data: empty}}
	if err := w.Save(raftpb.HardState{Term: meta.Term, Vote: self.RaftID, Commit: next}, entries); err != nil {
		return fmt.Errorf("write empty entry: %w", err)
	}
	return nil
}

// writeSnapshot writes the raft snapshot to a file, encoded as a snappb.Snapshot, without copying its
// data.
func writeSnapshot(dir string, snap *raftpb.Snapshot) error {
	meta, err := snap.Metadata.Marshal()
	if err != nil {
		return fmt.Errorf("encode raft snapshot: %v", err)
	}
	begin := fieldHead(nil, snapshotData, len(snap.Data))
	end := appendField(nil, snapshotMeta, meta)
	crc := uint32(0)
	for _, part := range [][]byte{begin, snap.Data, end} {
		crc = crc32.Update(crc, castagnoli, part)
	}
	head := binary.AppendUvarint([]byte{fileCRC << 3}, uint64(crc))
	head = fieldHead(head, fileData, len(begin)+len(snap.Data)+len(end))
	if err := os.Mkdir(dir, 0o700); err != nil {
		return fmt.Errorf("create raft snapshot directory: %w", err)
	}
	name := filepath.Join(dir, fmt.Sprintf("%016x-%016x.snap", snap.Metadata.Term, snap.Metadata.Index))
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("write raft snapshot: %w", err)
	}
	_, err = io.Copy(f, io.MultiReader(bytes.NewReader(append(head, begin...)), bytes.NewReader(snap.Data), bytes.NewReader(end)))
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("write raft snapshot: %w", err)
	}
	return nil
}
