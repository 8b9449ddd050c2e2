package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sort"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
)

// ErrReplaced is returned by [Follower.Update] if the directory now holds a log
// that does not continue the one that was read, as after a recovery.
var ErrReplaced = errors.New("the raft log was replaced")

// followWindow is the size of one read: usually a few records are new.
const followWindow = 16 << 10

// Follower reads the log of a running manager as it grows. It keeps eight bytes for each entry, and
// holds the segments open: a segment that dockerd removes stays readable until [Follower.Release]. It
// is not safe for concurrent use.
type Follower struct {
	dir      string
	segments []*openSegment
	end      End
	first    uint64
	places   []entryPlace    // of the entries from first on
	received *walpb.Snapshot // a raft snapshot from the leader, see scan.marker
	buf      []byte
	stuck    bool // the last read ended at a bad record
}

type openSegment struct {
	numbered
	file    *os.File
	offset  int64  // after the last record that was read
	crc     uint32 // at that offset
	removed bool
}

type entryPlace struct{ segment, offset uint32 }

// Follow returns a follower of the log in a swarm directory. It reads nothing before
// [Follower.Update]. The caller must close it.
func Follow(dir string) *Follower {
	return &Follower{dir: dir, first: 1, buf: make([]byte, followWindow)}
}

// Dir returns the directory of the segments, to watch it for changes.
func (f *Follower) Dir() string { return filepath.Join(f.dir, current.wal) }

// End returns how far the log was read. Bytes is not set.
func (f *Follower) End() End { return f.end }

// FirstIndex returns the index of the first entry, End().Index+1 if there is
// none.
func (f *Follower) FirstIndex() uint64 { return f.first }

// Update reads what was written since the last call. It returns the lowest index
// that was added or replaced, 0 if there is none. The errors are [ErrReplaced]
// and those of [ReadEnd]. After an error, only Close may be called.
func (f *Follower) Update() (changed uint64, err error) {
	unread := max(len(f.segments)-1, 0)
	// List the segments first: a segment is complete once the next one is listed.
	if err := f.openSegments(); err != nil {
		return 0, err
	}
	for _, s := range f.segments[unread:] {
		if err := f.readSegment(s, &changed); err != nil {
			return 0, err
		}
	}
	return changed, nil
}

func (f *Follower) openSegments() error {
	fsys := os.DirFS(f.dir)
	files, err := list(fsys, current.wal, ".wal")
	if err != nil {
		return err
	}
	if len(files) == 0 {
		if _, err := findLayout(fsys); err != nil {
			return err
		}
		return &DamageError{Breaks: Segments, File: current.wal, What: "no segment"}
	}
	for _, s := range f.segments {
		s.removed = s.a < files[0].a
	}
	if last := f.lastSegment(); last != nil && !last.removed && !last.isIn(fsys) {
		return ErrReplaced
	}
	for _, name := range files {
		last := f.lastSegment()
		if last != nil && name.a <= last.a {
			continue
		}
		if last != nil && name.a != last.a+1 {
			return ErrReplaced
		}
		file, err := os.Open(filepath.Join(f.dir, name.path))
		if err != nil {
			return err
		}
		f.segments = append(f.segments, &openSegment{numbered: name, file: file})
	}
	return nil
}

func (f *Follower) lastSegment() *openSegment {
	if len(f.segments) == 0 {
		return nil
	}
	return f.segments[len(f.segments)-1]
}

// isIn reports whether the open file still has its name.
func (s *openSegment) isIn(fsys fs.FS) bool {
	named, errNamed := fs.Stat(fsys, s.path)
	open, errOpen := s.file.Stat()
	return errNamed == nil && errOpen == nil && os.SameFile(named, open)
}

func (f *Follower) readSegment(s *openSegment, changed *uint64) error {
	info, err := s.file.Stat()
	if err != nil {
		return readError(s.path, err)
	}
	rest := info.Size() - s.offset
	if rest < 0 {
		return ErrReplaced
	}
	in := newFrames(io.NewSectionReader(s.file, s.offset, rest), rest, s.crc, func() []byte { return f.buf })
	in.size = info.Size()
	in.offset = s.offset
	for {
		fr, err := in.next()
		if err != nil {
			return f.checkEnd(s, err)
		}
		if damage := f.record(s, in, fr); damage != nil {
			damage.File = s.path
			damage.Offset = fr.offset
			return damage
		}
		if fr.kind == wal.EntryType && (*changed == 0 || f.end.Index < *changed) {
			*changed = f.end.Index
		}
		s.offset = in.offset
		s.crc = in.crc
		f.stuck = false
	}
}

// checkEnd returns nil if a segment may end with that error. A record that is being written can look
// damaged, but not on two consecutive reads.
func (f *Follower) checkEnd(s *openSegment, cause error) error {
	var bad *frameError
	switch {
	case errors.Is(cause, io.EOF):
		return nil
	case !errors.As(cause, &bad):
		return readError(s.path, cause)
	case s == f.lastSegment() && (bad.torn || !f.stuck):
		f.stuck = !bad.torn
		return nil
	}
	return &DamageError{Breaks: bad.breaks, File: s.path, Offset: s.offset, What: bad.what, Err: bad.err}
}

func (f *Follower) record(s *openSegment, in *frames, fr frame) *DamageError {
	if fr.kind == wal.SnapshotType {
		f.received = &walpb.Snapshot{}
		return decode(fr.data, f.received, "snapshot marker")
	}
	next := f.end.Index + 1
	if damage := f.end.record(in, fr); damage != nil || fr.kind != wal.EntryType {
		return damage
	}
	index := f.end.Index
	if len(f.places) == 0 || index < f.first || f.followsReceived(index) {
		f.first = index
	} else if index > next {
		return &DamageError{Breaks: Entries, What: fmt.Sprintf("entry %d follows entry %d", index, next-1)}
	}
	f.places = append(f.places[:index-f.first], entryPlace{uint32(s.a), uint32(fr.offset)})
	f.received = nil
	return nil
}

// followsReceived reports whether an entry follows a raft snapshot that replaces
// all entries before it.
func (f *Follower) followsReceived(index uint64) bool {
	if f.received == nil || index != f.received.Index+1 {
		return false
	}
	before, err := f.Entry(index - 1)
	return err != nil || before.Term != f.received.Term
}

// Entry reads an entry again. Its data is still encrypted, and belongs to the caller. The errors are
// [ErrNotInLog], [*DamageError], or a file system error.
func (f *Follower) Entry(index uint64) (raftpb.Entry, error) {
	if index < f.first || index-f.first >= uint64(len(f.places)) {
		return raftpb.Entry{}, fmt.Errorf("entry %d: %w", index, ErrNotInLog)
	}
	at := f.places[index-f.first]
	s := f.segments[at.segment-uint32(f.segments[0].a)]
	offset := int64(at.offset)
	var header [headerBytes]byte
	if _, err := s.file.ReadAt(header[:], offset); err != nil {
		return raftpb.Entry{}, readError(s.path, err)
	}
	body := make([]byte, min(binary.LittleEndian.Uint32(header[:]), maxRecordBytes))
	if _, err := s.file.ReadAt(body, offset+headerBytes); err != nil {
		return raftpb.Entry{}, readError(s.path, err)
	}
	if fr, ok := parseRecord(body); ok {
		if e, damage := parseEntry(fr.data); damage == nil && e.Index == index {
			return e, nil
		}
	}
	return raftpb.Entry{}, &DamageError{File: s.path, Offset: offset, What: "record changed after it was read"}
}

// Removed returns how many open segments dockerd has removed, and the first index that is not in them.
func (f *Follower) Removed() (segments int, kept uint64) {
	segments = slices.IndexFunc(f.segments, func(s *openSegment) bool { return !s.removed })
	if segments <= 0 {
		return 0, f.first
	}
	oldest := uint32(f.segments[segments].a)
	return segments, f.first + uint64(sort.Search(len(f.places), func(i int) bool { return f.places[i].segment >= oldest }))
}

// Release closes the segments that dockerd has removed, which frees their space on disk.
func (f *Follower) Release() {
	n, kept := f.Removed()
	for _, s := range f.segments[:n] {
		s.file.Close()
	}
	f.segments = f.segments[n:]
	f.places = slices.Clone(f.places[kept-f.first:])
	f.first = kept
}

// Close closes all segments.
func (f *Follower) Close() {
	for _, s := range f.segments {
		s.file.Close()
	}
}
