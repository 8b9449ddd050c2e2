package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/ca"
	"github.com/moby/swarmkit/v2/manager"
	"github.com/moby/swarmkit/v2/manager/state/raft/storage"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// host is a manager: its disk, its dockerd and its agent.
type host struct {
	*world
	swarm      *swarm
	id         string // unique among hosts, unlike the node ID
	number     int
	self       api.RaftMember
	kek        []byte
	clockError time.Duration
	tip        *state // the end of its log

	// The model dockerd. raft is nil while it is down.
	raft               *raft.RawNode
	memory             *raft.MemoryStorage
	log                *storage.EncryptedRaftLogger
	deks               *manager.RaftDEKManager
	applied, compacted uint64
	leader             uint64
	changed            chan struct{}

	agent                          *agent
	isolated, offline, losesAnswer bool
}

func (w *world) must(errs ...error) {
	w.Helper()
	require.NoError(w, errors.Join(errs...))
}

func (w *world) emptyHost(nodeID string, kek []byte) *host {
	h := &host{world: w, id: w.name("host"), kek: kek, clockError: w.clockError(), changed: make(chan struct{}, 1), tip: &state{}}
	h.number = w.serial
	h.self = api.RaftMember{RaftID: uint64(w.serial), NodeID: nodeID, Addr: fmt.Sprintf("192.0.2.%d:2377", w.serial%256)}
	w.must(os.MkdirAll(h.stateDir(), 0o700))
	return h
}

// newHost returns a host with a certificate and no log.
func (w *world) newHost(nodeID string, kek []byte) *host {
	h := w.emptyHost(nodeID, kek)
	keys := h.keyFile()
	w.must(ca.SaveRootCA(w.ca, h.paths().RootCA))
	_, _, err := w.ca.IssueAndSaveNewCertificates(keys, nodeID, ca.ManagerRole, w.cluster)
	w.must(err)
	return h
}

// image copies the disk, as a VM snapshot does.
func (h *host) image() *host {
	c := h.emptyHost(h.self.NodeID, h.kek)
	c.self, c.tip = h.self, h.tip
	h.must(os.CopyFS(filepath.Join(h.root, c.id), os.DirFS(filepath.Join(h.root, h.id))))
	return c
}

func (h *host) dir() string      { return filepath.Join(h.root, h.id, "swarm") }
func (h *host) stateDir() string { return filepath.Join(h.root, h.id, "state") }
func (h *host) paths() *ca.SecurityConfigPaths {
	return ca.NewConfigPaths(filepath.Join(h.dir(), "certificates"))
}

func (h *host) keyFile() *ca.KeyReadWriter {
	return ca.NewKeyReadWriter(h.paths().Node, h.kek, manager.RaftDEKData{})
}

func (h *host) unlockKey() unlock.Key {
	key, _ := unlock.NewKey(h.kek) // zero without autolock
	return key
}

// openKeys returns the logger, which is not open yet.
func (h *host) openKeys() *storage.EncryptedRaftLogger {
	keys := h.keyFile()
	_, _, err := keys.Read()
	h.must(err)
	h.deks, err = manager.NewRaftDEKManager(keys, false)
	h.must(err)
	h.stampKeys()
	return &storage.EncryptedRaftLogger{StateDir: filepath.Join(h.dir(), "raft"), EncryptionKey: h.deks.GetKeys().CurrentDEK}
}

// stampKeys replaces the real time of the certificates' directory, which the shipper compares.
func (h *host) stampKeys() {
	h.serial++
	h.must(os.Chtimes(filepath.Dir(h.paths().Node.Key), time.Time{}, time.Unix(int64(h.serial), 0)))
}

// readLog opens the log with swarmkit's code, and requires that the product reads the same.
func (h *host) readLog() (raftpb.Snapshot, storage.WALData) {
	dir, errDir := snapshot.VerifyDir(os.DirFS(h.dir()), h.unlockKey())
	var ours []raftlog.PlainEntry
	if errDir == nil {
		for e, err := range dir.Log.PlainEntries(dir.Log.RaftSnapshot().Index + 1) {
			h.must(err)
			ours = append(ours, e)
		}
	}
	h.log = h.openKeys()
	base, theirs, err := h.log.BootstrapFromDisk(h.Context())
	h.must(err, h.self.Unmarshal(theirs.Metadata))
	if base == nil {
		base = &raftpb.Snapshot{}
	}
	log := h.log
	h.Cleanup(func() { log.Close(context.Background()) }) // for a failure before dockerd runs
	// etcd returns replaced entries as long as no later one follows the raft snapshot. Raft then
	// replaces them again.
	if len(theirs.Entries) > 0 && theirs.Entries[0].Term < base.Metadata.Term {
		theirs.Entries = nil
	}
	if errDir != nil {
		if h.tip.objects[h.cluster] != nil {
			h.Fatalf("READER: swarmkit reads the log of %s, and swarmdr does not: %v", h.id, errDir)
		}
		return *base, theirs
	}
	same := len(ours) == len(theirs.Entries) && dir.Log.RaftSnapshot().Index == base.Metadata.Index && dir.Log.HardState().Commit == theirs.HardState.Commit
	for i := 0; same && i < len(ours); i++ {
		e := theirs.Entries[i]
		same = ours[i].Index == e.Index && ours[i].Term == e.Term && bytes.Equal(ours[i].Data, e.Data)
	}
	if !same {
		h.Fatalf("READER: swarmkit reads %d entries after index %d on %s, and swarmdr reads %d or other ones", len(theirs.Entries), base.Metadata.Index, h.id, len(ours))
	}
	return *base, theirs
}

// crash simulates a power cut. If torn is set, it may interrupt the write of an entry.
func (h *host) crash(torn bool) {
	h.killAgent()
	if h.raft == nil {
		return
	}
	h.raft, h.leader = nil, 0
	if torn && h.tip.index > 0 {
		h.tear()
	} else {
		h.log.Close(h.Context())
	}
}

// tear leaves only the first sectors of one more entry.
func (h *host) tear() {
	const sector = 512
	segments, _ := filepath.Glob(filepath.Join(h.dir(), "raft/wal-v3-encrypted/*.wal"))
	last := segments[len(segments)-1]
	before, err := os.ReadFile(last)
	wal.SegmentSizeBytes = 1 << 20
	h.must(err, h.log.SaveEntries(raftpb.HardState{}, []raftpb.Entry{{Index: h.tip.index + 1, Term: h.tip.term, Data: make([]byte, 4*sector)}}))
	wal.SegmentSizeBytes = segmentSize
	h.log.Close(h.Context())
	data, err := os.ReadFile(last)
	clear(data[(len(bytes.TrimRight(before, "\x00"))/sector+2)*sector:])
	h.must(err, os.WriteFile(last, data, 0o600))
}
