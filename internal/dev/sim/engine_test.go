package sim

import (
	"bytes"
	"io"
	"log"
	"testing/synctest"
	"time"

	gogotypes "github.com/gogo/protobuf/types"
	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/ca"
	swarmraft "github.com/moby/swarmkit/v2/manager/state/raft"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// create starts the model dockerd on an empty log.
func (h *host) create() {
	metadata, err := h.self.Marshal()
	h.log, h.memory = h.openKeys(), raft.NewMemoryStorage()
	h.must(err, h.log.BootstrapNew(metadata))
	h.startRaft()
}

// boot starts the model dockerd on its log. force imitates --force-new-cluster.
func (h *host) boot(force bool) {
	base, data := h.readLog()
	entries, hard := data.Entries, data.HardState
	hard.Commit = max(hard.Commit, base.Metadata.Index)
	for _, e := range entries {
		if e.Index > h.tip.index { // a recovery has added it
			h.record(e)
		}
	}
	if force {
		entries, h.tip = entries[:hard.Commit-base.Metadata.Index], h.tip.ancestor(hard.Commit)
		h.swarm.forget(hard.Commit)
		var changes []raftpb.Entry
		for _, id := range h.tip.voters() {
			if id != h.self.RaftID {
				change, err := (&raftpb.ConfChange{Type: raftpb.ConfChangeRemoveNode, NodeID: id}).Marshal()
				h.must(err)
				changes = append(changes, raftpb.Entry{Type: raftpb.EntryConfChange, Term: hard.Term, Index: h.tip.index + 1, Data: change})
				h.record(changes[len(changes)-1])
				h.swarm.forced = h.tip.index
			}
		}
		entries, hard.Commit = append(entries, changes...), h.tip.index
		h.must(h.log.SaveEntries(data.HardState, changes)) // it encrypts a copy
	}
	h.memory = raft.NewMemoryStorage()
	if base.Metadata.Index > 0 {
		h.must(h.memory.ApplySnapshot(base))
	}
	h.must(h.memory.SetHardState(hard), h.memory.Append(entries))
	h.applied, h.compacted = base.Metadata.Index, base.Metadata.Index
	h.startRaft()
}

func (h *host) startRaft() {
	var err error
	h.raft, err = raft.NewRawNode(&raft.Config{
		ID: h.self.RaftID, ElectionTick: 10, HeartbeatTick: 1, CheckQuorum: true, Storage: h.memory,
		MaxSizePerMsg: 1 << 16, MaxInflightMsgs: 256, Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	h.must(err)
}

// record moves the tip to an entry that the log has received.
func (h *host) record(e raftpb.Entry) {
	at := position{e.Index, e.Term}
	if h.swarm.states[at] == nil {
		h.swarm.states[at] = h.tip.ancestor(e.Index-1).next(h.swarm, e)
	}
	h.tip = h.swarm.states[at]
}

// advance handles one raft.Ready in the order that swarmkit does.
func (h *host) advance() []raftpb.Message {
	ready := h.raft.Ready()
	if meta := ready.Snapshot.Metadata; !raft.IsEmptySnap(ready.Snapshot) {
		h.say("%s receives the raft snapshot at %d", h.id, meta.Index)
		h.saveSnapshot(ready.Snapshot)
		h.must(h.memory.ApplySnapshot(ready.Snapshot))
		h.tip, h.applied = h.swarm.states[position{meta.Index, meta.Term}], meta.Index
	}
	for _, e := range ready.Entries {
		h.record(e)
	}
	if len(ready.Entries) > 0 || !raft.IsEmptyHardState(ready.HardState) {
		h.must(h.log.SaveEntries(ready.HardState, ready.Entries), h.memory.Append(ready.Entries))
		h.swarm.wrote = true
		if len(ready.Entries) > 0 && h.oneIn(6) { // the shipper sees the entries before their commit
			h.notify()
			synctest.Wait()
		}
	}
	if ready.SoftState != nil {
		h.leader = ready.Lead
	}
	joined := false // raft ignores a snapshot that lacks its receiver
	for _, e := range ready.CommittedEntries {
		if e.Type == raftpb.EntryConfChange {
			var change raftpb.ConfChange
			h.must(change.Unmarshal(e.Data))
			h.raft.ApplyConfChange(change)
			joined = joined || change.Type == raftpb.ConfChangeAddNode && h.compacted > 0
		}
		h.applied = e.Index
	}
	h.raft.Advance(ready)
	if applied := h.tip.ancestor(h.applied); applied.index > h.swarm.head.index {
		h.swarm.head = applied
	}
	h.updateKeys()
	if h.applied >= h.compacted+h.compactAfter || joined && h.applied > h.compacted {
		h.compact()
	}
	return ready.Messages
}

func (h *host) notify() {
	select {
	case h.changed <- struct{}{}:
	default:
	}
}

// updateKeys follows the unlock key of the cluster. The first one also rotates the key of the log.
func (h *host) updateKeys() {
	cluster, _ := h.tip.ancestor(h.applied).objects[h.cluster].(*api.Cluster)
	if cluster == nil || len(cluster.UnlockKeys) == 0 || h.applied != h.tip.index || h.applied == h.compacted || bytes.Equal(cluster.UnlockKeys[0].Key, h.kek) {
		return
	}
	h.kek = cluster.UnlockKeys[0].Key
	h.keys.Store(h.unlockKey().Fingerprint(), h.kek)
	// The version of the cluster falls in a rewind, and swarmkit would then ignore the key.
	_, _, err := h.deks.MaybeUpdateKEK(ca.KEKData{KEK: h.kek, Version: uint64(time.Now().UnixMicro())})
	h.must(err)
	if pending := h.deks.GetKeys().PendingDEK; pending != nil {
		h.log.RotateEncryptionKey(pending)
		h.compact()
		h.must(h.deks.UpdateKeys(swarmraft.EncryptionKeys{CurrentDEK: pending}))
	}
	h.stampKeys()
}

func (h *host) compact() {
	const forSlowFollowers = 3 // entries
	applied := h.tip.ancestor(h.applied)
	data, err := applied.marshal()
	h.must(err)
	snapshot, err := h.memory.CreateSnapshot(h.applied, &raftpb.ConfState{Voters: applied.voters()}, data)
	h.must(err)
	h.saveSnapshot(snapshot)
	_ = h.memory.Compact(h.applied - min(h.applied, forSlowFollowers)) // it may be compacted further already
}

func (h *host) saveSnapshot(s raftpb.Snapshot) {
	h.must(h.log.SaveSnapshot(s), h.log.GC(s.Metadata.Index, s.Metadata.Term, 0))
	h.compacted = s.Metadata.Index
}

// write proposes one entry, with the time of this host's clock. It may never be committed.
func (h *host) write(kind api.StoreActionKind, objects ...api.StoreObject) {
	now, err := gogotypes.TimestampProto(time.Now().Add(h.clockError))
	h.serial++
	request := api.InternalRaftRequest{ID: uint64(h.serial)}
	for _, o := range objects {
		o = o.CopyStoreObject()
		o.SetMeta(api.Meta{Version: api.Version{Index: h.tip.index}, CreatedAt: now, UpdatedAt: now})
		request.Action = append(request.Action, actionOn(kind, o))
	}
	data, errData := request.Marshal()
	h.must(err, errData)
	_ = h.raft.Propose(data)
	h.swarm.settle()
}
