package raftlog

import (
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/moby/swarmkit/v2/api"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// storm is a raft group whose network loses most messages of the leaders. So
// there are many elections, and each leader replaces entries of others.
type storm struct {
	*testing.T
	random *rand.Rand
	nodes  map[uint64]*stormNode
	mail   []raftpb.Message
}

type stormNode struct {
	*raft.RawNode
	memory *raft.MemoryStorage
	log    *wal.WAL
	dir    string
}

// TestLogsOfAStorm checks that we read the logs of a storm like etcd's own
// reader.
func TestLogsOfAStorm(t *testing.T) {
	replaced, older := 0, 0
	for seed := range uint64(30) {
		s := newStorm(t, seed)
		for range 3000 {
			s.step()
		}
		for id, n := range s.nodes {
			require.NoError(t, n.log.Close())
			cuts, byOlder := wantAsEtcd(t, fmt.Sprintf("seed %d, node %d", seed, id), n.dir)
			replaced, older = replaced+cuts, older+byOlder
		}
	}
	t.Logf("%d times entries were replaced, %d times by older ones", replaced, older)
	if older == 0 {
		t.Error("no leader has replaced newer entries by older ones")
	}
}

func newStorm(t *testing.T, seed uint64) *storm {
	t.Helper()
	s := &storm{T: t, random: rand.New(rand.NewPCG(seed, 8)), nodes: map[uint64]*stormNode{}}
	members := []raft.Peer{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}, {ID: 5}}
	metadata, err := (&api.RaftMember{RaftID: 1}).Marshal()
	s.check(err)
	for _, member := range members {
		n := &stormNode{memory: raft.NewMemoryStorage(), dir: filepath.Join(t.TempDir(), "wal")}
		n.log, err = wal.Create(nil, n.dir, metadata)
		s.check(err)
		n.log.SetUnsafeNoFsync()
		n.RawNode, err = raft.NewRawNode(&raft.Config{
			ID: member.ID, ElectionTick: 5, HeartbeatTick: 1, Storage: n.memory, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 64, Logger: discardLogger,
		})
		s.check(err)
		s.check(n.Bootstrap(members))
		s.nodes[member.ID] = n
	}
	return s
}

func (s *storm) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// step advances one node, and delivers or loses one message.
func (s *storm) step() {
	n := s.nodes[1+s.random.Uint64N(5)]
	switch s.random.IntN(4) {
	case 0, 1:
		n.Tick()
	case 2:
		_ = n.Propose([]byte{byte(s.random.Uint32())}) // fails if it is not the leader
	}
	if len(s.mail) > 0 {
		i := s.random.IntN(len(s.mail))
		m := s.mail[i]
		s.mail = append(s.mail[:i], s.mail[i+1:]...)
		if m.Type != raftpb.MsgApp || s.random.IntN(3) == 0 {
			_ = s.nodes[m.To].Step(m) // fails for outdated messages
		}
	}
	for _, n := range s.nodes {
		for n.HasReady() {
			rd := n.Ready()
			s.check(n.log.Save(rd.HardState, rd.Entries))
			s.check(n.memory.Append(rd.Entries))
			if !raft.IsEmptyHardState(rd.HardState) {
				s.check(n.memory.SetHardState(rd.HardState))
			}
			s.mail = append(s.mail, rd.Messages...)
			s.apply(n, rd.CommittedEntries)
			n.Advance(rd)
		}
	}
}

// apply adds the members, the first entries of each log.
func (s *storm) apply(n *stormNode, committed []raftpb.Entry) {
	s.Helper()
	for _, e := range committed {
		if e.Type == raftpb.EntryConfChange {
			var change raftpb.ConfChange
			s.check(change.Unmarshal(e.Data))
			n.ApplyConfChange(change)
		}
	}
}

// wantAsEtcd returns how often entries were replaced, and how often by older
// ones.
func wantAsEtcd(t *testing.T, name, dir string) (cuts, byOlder int) {
	t.Helper()
	w, err := wal.OpenForRead(nil, dir, walpb.Snapshot{})
	require.NoError(t, err)
	defer w.Close()
	_, state, want, err := w.ReadAll()
	if err != nil && !errors.Is(err, wal.ErrSnapshotNotFound) {
		t.Fatal(err)
	}
	seen := &seenEntries{buffer: make([]byte, 1<<16)}
	s, err := scanLog(os.DirFS(filepath.Dir(dir)), layout{wal: filepath.Base(dir)}, seen)
	if err != nil || s.damage != nil {
		t.Fatalf("%s: %v, %v", name, err, s.damage)
	}
	if s.span.count != uint64(len(want)) || s.state != state {
		t.Fatalf("%s: entries %d to %d, %+v; etcd reads %d, %+v", name, s.span.first, s.span.last(), s.state, len(want), state)
	}
	alive, left := s.span.survivors(), []raftpb.Entry{}
	for _, e := range seen.all {
		if alive.has(spot{0, e.at.offset}, e.Index) {
			left = append(left, e.Entry)
		}
	}
	for i, e := range want {
		if got := left[i]; got.Index != e.Index || got.Term != e.Term || string(got.Data) != string(e.Data) {
			t.Fatalf("%s: entry %+v, and etcd reads %+v", name, got, e)
		}
		if term, _ := s.span.term(e.Index); term != e.Term {
			t.Fatalf("%s: entry %d has term %d, and etcd reads %d", name, e.Index, term, e.Term)
		}
	}
	return len(s.span.cuts), seen.older
}

// seenEntries keeps all entries of a log, and counts those that replace newer
// ones.
type seenEntries struct {
	buffer []byte
	all    []seenEntry
	terms  []uint64
	older  int
}

type seenEntry struct {
	raftpb.Entry
	at place
}

func (s *seenEntries) window() []byte { return s.buffer }

func (s *seenEntries) entry(at place, e raftpb.Entry) {
	e.Data = append([]byte(nil), e.Data...)
	s.all = append(s.all, seenEntry{e, at})
	if i := int(e.Index) - 1; i < len(s.terms) {
		if e.Term < s.terms[i] {
			s.older++
		}
		s.terms = s.terms[:i]
	}
	s.terms = append(s.terms, e.Term)
}

var discardLogger = &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}
