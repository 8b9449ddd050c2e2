package raftlog

import (
	"encoding/binary"
	"hash/crc32"
	"io"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
)

// Beyond describes the part of a log after its damage.
type Beyond struct {
	// Index is the highest index and Term the highest term found there. If nothing is found, they
	// refer to the last entry before the damage.
	Index, Term uint64
}

// maxBeyondBytes limits how much of one segment is read after the damage. dockerd creates segments of
// 64 MB (etcd wal.SegmentSizeBytes).
const maxBeyondBytes = 128 << 20

// Beyond searches for records after the damage of a log that [OpenDamaged] returned, to find a lower
// bound on the loss. It counts a record only if its checksum follows from the previous record, so
// garbage does not count. Errors come from the file system.
func (l *Log) Beyond() (Beyond, error) {
	b := Beyond{Index: l.LastIndex(), Term: l.LastTerm()}
	if l.damage == nil {
		return b, nil
	}
	files, err := list(l.fsys, l.layout.wal, ".wal")
	if err != nil {
		return b, err
	}
	for _, file := range files {
		if file.path < l.damage.File {
			continue
		}
		from := int64(0)
		if file.path == l.damage.File {
			from = l.damage.Offset
		} else if file.b > 0 { // there were entries up to this segment
			b.Index = max(b.Index, file.b-1)
		}
		if err := b.search(l, file.path, from); err != nil {
			return b, err
		}
	}
	return b, nil
}

func (b *Beyond) search(l *Log, name string, from int64) error {
	file, size, err := open(l.fsys, name)
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err := io.CopyN(io.Discard, file, min(from, size)); err != nil {
		return readError(name, err)
	}
	data, err := io.ReadAll(io.LimitReader(file, min(size-min(from, size), maxBeyondBytes)))
	if err != nil {
		return readError(name, err)
	}
	if from > 0 {
		b.damaged(data)
	}
	b.records(data)
	return nil
}

// damaged counts the damaged record itself if it claims to be the next entry.
func (b *Beyond) damaged(data []byte) {
	if len(data) < headerBytes {
		return
	}
	fr, _, ok := frameAt(data)
	if !ok || fr.kind != wal.EntryType {
		return
	}
	if e, damage := parseEntry(fr.data); damage == nil && e.Index == b.Index+1 {
		b.Index = e.Index
	}
}

// records reads the frames one after another. After an invalid frame, it tries each offset at which a
// frame can begin.
func (b *Beyond) records(data []byte) {
	crc := uint32(0)
	known := false
	for len(data) >= headerBytes {
		fr, length, ok := frameAt(data)
		if !ok {
			data = data[headerBytes:]
			known = false
			continue
		}
		if known && fr.crc == crc32.Update(crc, castagnoli, fr.data) {
			b.count(fr)
		}
		crc = fr.crc
		known = true
		data = data[length:]
	}
}

func frameAt(data []byte) (fr frame, length int, ok bool) {
	field := binary.LittleEndian.Uint64(data)
	size := field & (1<<56 - 1)
	flags := byte(field >> 56)
	pad := uint64(flags & 7)
	padded := flags == 0x80|byte(pad) && pad != 0
	hasValidFlags := flags == 0 || padded
	isAligned := (size+pad)%8 == 0
	if size == 0 || !hasValidFlags || !isAligned || size+pad > uint64(len(data)-headerBytes) {
		return frame{}, 0, false
	}
	fr, ok = parseRecord(data[headerBytes : headerBytes+size])
	return fr, headerBytes + int(size+pad), ok
}

func (b *Beyond) count(fr frame) {
	switch fr.kind {
	case wal.EntryType:
		if e, damage := parseEntry(fr.data); damage == nil {
			b.Index = max(b.Index, e.Index)
			b.Term = max(b.Term, e.Term)
		}
	case wal.StateType:
		var st raftpb.HardState
		if decode(fr.data, &st, "hard state") == nil {
			b.Index = max(b.Index, st.Commit)
			b.Term = max(b.Term, st.Term)
		}
	}
}
