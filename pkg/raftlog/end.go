package raftlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/moby/swarmkit/v2/api"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
)

// End describes the end of a log, according to the unencrypted part of its last segment.
type End struct {
	// Self has the address that the manager had when it joined.
	Self Member
	// Term and Index identify the last entry, or the raft snapshot from the leader if no entry follows
	// it.
	Term, Index uint64
	HardState   HardState
	// Bytes is the size of the segments and raft snapshots, without preallocated
	// space.
	Bytes int64

	entry   bool   // Term and Index refer to an entry
	segment string // the last segment
	written int64  // bytes of the segment up to the last record
	// last is the offset of the last record. The next call reads it again to check
	// that this is still the same log.
	last int64
	crc  uint32 // checksum before that record
}

// endWindow is the size of one read: usually there is little to read.
const endWindow = 64 << 10

// ReadEnd returns the end of the log in the swarm directory at the root of fsys, even while the
// manager runs. It reads the last segment, 64 MB at most, from the end that it returned before. Pass a
// zero End the first time. If the segment has no entry, it reads the previous segment as well.
//
// It does not check the rest of the log; [Open] does. It ignores a half-written record. The errors are
// [ErrNotSwarmDir], [ErrWorkerDir], [*DamageError], or a file system error. While a manager writes,
// errors of the last two kinds may be temporary.
func ReadEnd(fsys fs.FS, before End) (End, error) {
	layout, err := findLayout(fsys)
	if err != nil {
		return End{}, err
	}
	files, err := list(fsys, layout.wal, ".wal")
	if err != nil {
		return End{}, err
	}
	if len(files) == 0 {
		return End{}, &DamageError{Breaks: Segments, File: layout.wal, What: "no segment"}
	}
	end, err := readLast(fsys, layout, files, before)
	if err != nil {
		return End{}, err
	}
	end.Bytes, err = logBytes(fsys, layout, files, end.written)
	return end, err
}

// readLast continues where before ended, if that is still the last segment.
func readLast(fsys fs.FS, l layout, files []numbered, before End) (End, error) {
	last := files[len(files)-1]
	if before.segment == last.path {
		if end, err := readEndOf(fsys, l, last, before); err == nil {
			return end, nil
		}
	}
	end, err := readEndOf(fsys, l, last, End{})
	for i := len(files) - 2; err == nil && i >= 0 && !end.entry && end.Index+1 < last.b; i-- {
		var older End
		older, err = readEndOf(fsys, l, files[i], End{})
		if older.entry || older.Index > end.Index {
			end.Term = older.Term
			end.Index = older.Index
			end.entry = older.entry
		}
	}
	return end, err
}

// readEndOf reads one segment, starting at the last record of end.
func readEndOf(fsys fs.FS, l layout, segment numbered, end End) (End, error) {
	file, size, err := open(fsys, segment.path)
	if err != nil {
		return End{}, err
	}
	defer file.Close()
	if err := skip(file, end.last); err != nil {
		return End{}, readError(segment.path, err)
	}
	buf := make([]byte, endWindow)
	f := newFrames(file, size-end.last, end.crc, func() []byte { return buf })
	f.size = size
	f.offset = end.last
	f.unpadded = l.clear
	end.segment = segment.path
	err = end.readRecords(f)
	var bad *frameError
	ended := errors.Is(err, io.EOF) || (errors.As(err, &bad) && bad.torn)
	switch {
	case ended && f.offset > end.last:
		end.written = f.offset
		return end, nil
	case ended:
		return End{}, &DamageError{File: segment.path, Offset: f.offset, What: "no record"}
	case bad != nil:
		return End{}, &DamageError{Breaks: bad.breaks, File: segment.path, Offset: f.offset, What: bad.what, Err: bad.err}
	}
	var damage *DamageError
	if errors.As(err, &damage) {
		damage.File = segment.path
		damage.Offset = f.offset
		return End{}, damage
	}
	return End{}, readError(segment.path, err)
}

func skip(file fs.File, n int64) error {
	if s, ok := file.(io.Seeker); ok {
		_, err := s.Seek(n, io.SeekStart)
		return err
	}
	_, err := io.CopyN(io.Discard, file, n)
	return err
}

// readRecords reads records until the end, which is io.EOF.
func (e *End) readRecords(f *frames) error {
	for {
		crc := f.crc
		fr, err := f.next()
		if err != nil {
			return err
		}
		e.last = fr.offset
		e.crc = crc
		if damage := e.record(f, fr); damage != nil {
			return damage
		}
	}
}

func (e *End) record(f *frames, fr frame) *DamageError {
	switch fr.kind {
	case wal.EntryType:
		entry, damage := parseEntry(fr.data)
		e.Term = entry.Term
		e.Index = entry.Index
		e.entry = true
		return damage
	case wal.StateType:
		var st raftpb.HardState
		damage := decode(fr.data, &st, "hard state")
		e.HardState = HardState{Term: st.Term, Vote: st.Vote, Commit: st.Commit}
		return damage
	case wal.CrcType:
		// The checksums of the previous segment are not checked.
		f.crc = fr.crc
		return nil
	case wal.MetadataType:
		var meta api.RaftMember
		damage := decode(fr.data, &meta, "metadata")
		e.Self = memberOf(&meta)
		return damage
	case wal.SnapshotType:
		var m walpb.Snapshot
		damage := decode(fr.data, &m, "snapshot marker")
		if m.Index > e.Index {
			e.Term = m.Term
			e.Index = m.Index
		}
		return damage
	}
	return &DamageError{What: fmt.Sprintf("record type %d is unknown", fr.kind)}
}

// logBytes counts the last segment up to its end. It ignores files that are
// removed meanwhile.
func logBytes(fsys fs.FS, l layout, segments []numbered, end int64) (int64, error) {
	snaps, err := list(fsys, l.snap, ".snap")
	if err != nil {
		return 0, err
	}
	total := end
	for _, f := range append(segments[:len(segments)-1:len(segments)-1], snaps...) {
		info, err := fs.Stat(fsys, f.path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return 0, fmt.Errorf("stat %s: %w", f.path, err)
		}
		total += info.Size()
	}
	return total, nil
}
