package swarmgen

import (
	"context"
	"os"
	"path/filepath"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/ca"
	"github.com/moby/swarmkit/v2/manager"
	"github.com/moby/swarmkit/v2/manager/encryption"
	"github.com/moby/swarmkit/v2/manager/state/raft/storage"
	"github.com/moby/swarmkit/v2/manager/state/store"
	"go.etcd.io/raft/v3/raftpb"
)

// Swarm writes a manager's swarm directory. It acts as the raft node between swarmkit's store and
// logger. Any error fails the test. Call Close or Kill before reading the directory.
type Swarm struct {
	Dir string

	t      TB
	o      Options
	id     *identityOf
	logger logger
	store  *store.MemoryStore
	closed bool

	term    uint64
	commit  uint64 // the commit index in memory
	written uint64 // the commit index that was written
	hold    bool   // entries are not committed
	missed  bool   // entries do not reach this manager
	log     []raftpb.Entry
	base    uint64 // the raft snapshot that a reader begins with
	members map[uint64]*api.RaftMember
	removed []uint64
	expect  Expect
}

// logger is the part of EncryptedRaftLogger that a running raft node uses.
type logger interface {
	SaveEntries(raftpb.HardState, []raftpb.Entry) error
	SaveSnapshot(raftpb.Snapshot) error
	GC(index, term, keepOldSnapshots uint64) error
	Close(context.Context)
}

// New creates dir, which must not exist, and writes the files of a newly initialized swarm.
func New(t TB, dir string, o Options) *Swarm {
	t.Helper()
	s := create(t, dir, o)
	s.found()
	return s
}

func create(t TB, dir string, o Options) *Swarm {
	t.Helper()
	o = o.withDefaults()
	must(t, os.Mkdir(dir, 0o700))
	s := &Swarm{Dir: dir, t: t, o: o, members: map[uint64]*api.RaftMember{}}
	s.id = newIdentity(t, dir, o)
	s.openLog()
	return s
}

func (s *Swarm) sized(write func() error) error { return withSegments(s.o.SegmentBytes, write) }

func (s *Swarm) bootstrap(metadata []byte) error {
	if s.o.Layout != Encrypted {
		plain, err := newPlainLogger(s.raftDir(), s.o.Layout, metadata)
		s.logger = plain
		return err
	}
	encrypted := &storage.EncryptedRaftLogger{StateDir: s.raftDir(), EncryptionKey: s.id.dek(), FIPS: s.o.fernet()}
	s.logger = encrypted
	return encrypted.BootstrapNew(metadata)
}

func (s *Swarm) raftDir() string { return filepath.Join(s.Dir, "raft") }

// WALDir returns the directory of the segments.
func (s *Swarm) WALDir() string {
	name, _ := s.o.Layout.dirs()
	return filepath.Join(s.raftDir(), name)
}

// SnapDir is the directory of the raft snapshots.
func (s *Swarm) SnapDir() string {
	_, name := s.o.Layout.dirs()
	return filepath.Join(s.raftDir(), name)
}

// UnlockKey is the SWMKEY of the swarm, empty unless it is autolocked.
func (s *Swarm) UnlockKey() string {
	if s.id.kek == nil {
		return ""
	}
	return encryption.HumanReadableKey(s.id.kek)
}

// NodeID returns the id in the certificate.
func (s *Swarm) NodeID() string { return s.id.self.NodeID }

// ClusterID returns the cluster ID in the certificate and the cluster object.
func (s *Swarm) ClusterID() string { return s.id.cluster }

// Self is the raft member that the log's metadata names.
func (s *Swarm) Self() api.RaftMember { return s.id.self }

// Close stops the manager gracefully, and writes the commit index.
func (s *Swarm) Close() {
	s.t.Helper()
	if !s.closed {
		s.writeCommit()
	}
	s.release()
}

// Kill stops the manager abruptly: the commit index on disk lags, and the preallocated file remains.
func (s *Swarm) Kill() {
	s.t.Helper()
	s.release()
	if s.o.Layout != Docker112 {
		must(s.t, os.WriteFile(filepath.Join(s.WALDir(), "0.tmp"), make([]byte, s.o.SegmentBytes), 0o600))
	}
}

func (s *Swarm) release() {
	if s.closed {
		return
	}
	s.closed = true
	s.logger.Close(context.Background())
	_ = s.store.Close() // never fails
	if g, today := s.o.writtenBy(); !today {
		must(s.t, age(s.WALDir(), g))
	}
}

// TB is what the package uses of testing.TB, so that a command can build a
// directory too. Fatal does not return.
type TB interface {
	Helper()
	Fatal(args ...any)
	Cleanup(func())
}

func must(t TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Restart stops the manager gracefully and reopens the log with swarmkit's reader, as a current
// dockerd without FIPS mode does. A legacy log is migrated.
func (s *Swarm) Restart() {
	s.t.Helper()
	s.Close()
	must(s.t, s.reopenKeys())
	s.o.Layout, s.o.FIPS, s.o.FIPSNode, s.o.OldMarkers = Encrypted, false, false, false
	must(s.t, s.sized(s.reopenLog))
	s.closed = false
	content := s.StateAt(s.Index())
	s.store = store.NewMemoryStore(s)
	s.restore(content)
	s.Elect()
}

// reopenKeys reads the node key like a dockerd without FIPS mode, which supports both ciphers.
func (s *Swarm) reopenKeys() error {
	s.id.krw = ca.NewKeyReadWriter(s.id.paths.Node, s.id.kek, manager.RaftDEKData{})
	if _, _, err := s.id.krw.Read(); err != nil {
		return err
	}
	var err error
	s.id.deks, err = manager.NewRaftDEKManager(s.id.krw, false)
	return err
}

func (s *Swarm) reopenLog() error {
	encrypted := &storage.EncryptedRaftLogger{StateDir: s.raftDir(), EncryptionKey: s.id.dek()}
	s.logger = encrypted
	_, _, err := encrypted.BootstrapFromDisk(context.Background())
	return err
}
