package raftlog

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync/atomic"

	"github.com/moby/swarmkit/v2/api"
)

// Decrypter decrypts one record of the raft log, a marshalled swarmkit
// MaybeEncryptedRecord, and appends its plaintext to dst. While a manager
// changes its key, a log has records of both keys, so an implementation must try
// all its keys. An error must not quote the record. Several goroutines call it.
type Decrypter interface {
	AppendDecrypt(dst, record []byte) ([]byte, error)
}

// clearText is the decrypter for unencrypted logs.
type clearText struct{}

func (clearText) AppendDecrypt(dst, record []byte) ([]byte, error) {
	return append(dst, record...), nil
}

// Encrypter is the reverse of [Decrypter]: it returns a marshalled
// MaybeEncryptedRecord. For an empty entry, plain is nil.
type Encrypter interface {
	Encrypt(plain []byte) ([]byte, error)
}

// Member is a manager as a member of the raft cluster.
type Member struct {
	// RaftID is random. It is chosen when the manager joins and never used again.
	RaftID uint64
	// NodeID is the ID of the swarm node.
	NodeID string
	// Addr is the host:port that the other managers connect to.
	Addr string
}

// HardState is the last raft hard state on disk.
type HardState struct {
	// Term is the highest term the manager has seen. Vote is the raft ID it voted
	// for in that term.
	Term, Vote uint64
	// Commit can be lower than the last acknowledged index: see the package
	// comment.
	Commit uint64
}

// Log is an intact raft log. It keeps what [Open] found, but not the entries,
// and reads the files again when they are needed. So its size does not grow with
// the log. It is safe for concurrent use if its file system is.
type Log struct {
	fsys   fs.FS
	layout layout
	dec    Decrypter
	scan   *scan
	snaps  []SnapshotInfo // usable raft snapshots, newest first
	broken []*DamageError
	confs  []ConfChange
	old    []string
	self   Member
	damage *DamageError
	ext    *Extension // nil without an extension
	held   atomic.Pointer[content]
}

// Open reads the swarm directory at the root of fsys, the one with raft/ and certificates/. It may
// belong to a live or stopped manager, a copy, or an archive. Open only reads, each file from start to
// end.
//
// Without a decrypter (nil) the log returns only unencrypted data. With a wrong decrypter, Open
// returns the decrypter's error, wrapped, if it needs to decrypt anything.
//
// The errors are [ErrNotSwarmDir], [ErrWorkerDir], [*DamageError], or a file system error. A live
// manager writes while it is read: fs.ErrNotExist and damage in the last record then only mean that
// the caller should try again.
func Open(fsys fs.FS, dec Decrypter) (*Log, error) {
	l, err := OpenDamaged(fsys, dec)
	if err != nil {
		return nil, err
	}
	if l.damage != nil {
		return nil, l.damage
	}
	return l, nil
}

// OpenDamaged opens a log that [Open] refuses because of damage. The log ends before the first damaged
// record; [Log.Damage] returns its position. It still fails if the rest has no usable start.
func OpenDamaged(fsys fs.FS, dec Decrypter) (*Log, error) {
	layout, err := findLayout(fsys)
	if err != nil {
		return nil, err
	}
	s, err := scanLog(fsys, layout, noTap(make([]byte, windowBytes)))
	if err == nil && s.damage != nil {
		s, err = s.rescanFromSnapshot()
	}
	if err != nil {
		return nil, err
	}
	l, err := newLog(s)
	if err != nil {
		return nil, err
	}
	return l.With(dec)
}

// newLog checks the result of a scan, without a key.
func newLog(s *scan) (l *Log, err error) {
	l = &Log{fsys: s.fsys, layout: s.layout, scan: s, damage: s.damage}
	l.snaps, l.broken, err = snapshots(s.fsys, s.layout.snap, s.markers)
	if err != nil {
		return nil, err
	}
	if l.old, err = oldDirs(s.fsys, s.layout); err != nil {
		return nil, err
	}
	if err := l.checkStart(); err != nil {
		return nil, err
	}
	var meta api.RaftMember
	if err := meta.Unmarshal(s.metadata); err != nil {
		return nil, &DamageError{File: l.firstSegment(), What: "decode metadata", Err: err}
	}
	l.self = memberOf(&meta)
	return l, nil
}

// With returns the log with another decrypter, like Open but without reading it
// again. Unencrypted logs ignore the decrypter.
func (l *Log) With(dec Decrypter) (*Log, error) {
	log, err := l.decrypted(dec)
	if err != nil || log.dec == nil {
		return log, err
	}
	addr, err := log.selfAddr()
	if addr != "" {
		log.self.Addr = addr
	}
	return log, err
}

// decrypted returns the log with dec and decrypts the membership changes.
func (l *Log) decrypted(dec Decrypter) (*Log, error) {
	log := &Log{
		fsys: l.fsys, layout: l.layout, dec: dec, scan: l.scan, snaps: l.snaps, broken: l.broken,
		old: l.old, self: l.self, damage: l.damage, ext: l.ext,
	}
	if l.layout.clear {
		log.dec = clearText{}
	}
	if log.dec == nil {
		return log, nil
	}
	for _, conf := range log.scan.confs {
		if l.ext.holds(conf.index) {
			break
		}
		cc, err := log.confChange(conf)
		if errors.Is(err, ErrOldKey) {
			continue // the raft snapshot contains the result
		}
		if err != nil {
			return nil, err
		}
		log.confs = append(log.confs, cc)
	}
	return log, nil
}

// checkStart checks that the entries begin at 1 or follow a raft snapshot.
func (l *Log) checkStart() error {
	s := l.scan
	if s.metadata == nil {
		return firstDamage(s.damage, &DamageError{File: l.firstSegment(), What: "no metadata"})
	}
	if base := l.RaftSnapshot(); s.reset != nil && s.reset.Index == base.Index {
		s.dropAll(spot{segment: len(s.segments)})
	}
	start := l.FirstIndex()
	l.snaps = slices.DeleteFunc(l.snaps, func(info SnapshotInfo) bool { return info.Index+1 < start })
	if start == 1 || len(l.snaps) > 0 {
		return nil
	}
	if len(l.broken) > 0 {
		return firstDamage(s.damage, l.broken[0])
	}
	return firstDamage(s.damage, &DamageError{
		Breaks: Snapshots, File: l.firstSegment(), What: fmt.Sprintf("entries begin at %d and no raft snapshot covers the earlier ones", start),
	})
}

func firstDamage(candidates ...*DamageError) error {
	for _, damage := range candidates {
		if damage != nil {
			return damage
		}
	}
	return nil
}

func (l *Log) firstSegment() string {
	if len(l.scan.segments) == 0 {
		return l.layout.wal
	}
	return l.scan.segments[0].path
}

// selfAddr returns the current address; the metadata has the address that the manager joined with. It
// decrypts the raft snapshot only if the entries do not have the address, and keeps it for the replay
// that usually follows.
func (l *Log) selfAddr() (string, error) {
	for _, cc := range slices.Backward(l.confs) {
		if cc.Member.RaftID == l.self.RaftID && cc.Member.Addr != "" {
			return cc.Member.Addr, nil
		}
	}
	if l.RaftSnapshot().Index == 0 {
		return "", nil
	}
	base, err := l.baseFor(l.LastIndex())
	if err != nil {
		return "", err
	}
	content, err := l.content(base)
	if err != nil {
		return "", err
	}
	l.held.Store(content)
	return l.membersIn(content, base.Index, l.LastIndex()).current[l.self.RaftID].Addr, nil
}
