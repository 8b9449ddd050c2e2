package swarmgen

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
)

// frame is a padded record and the offset of its eight-byte length.
type frame struct {
	offset, end int64
	rec         walpb.Record
}

// frames parses a segment that has no torn record.
func frames(data []byte) ([]frame, error) {
	var all []frame
	var at int64
	for at+8 <= int64(len(data)) {
		field := binary.LittleEndian.Uint64(data[at:])
		if field == 0 {
			break // allocated and not written yet
		}
		size := int64(field & (1<<56 - 1))
		f := frame{offset: at, end: at + 8 + size + int64(field>>56&7)}
		if f.end > int64(len(data)) {
			return nil, fmt.Errorf("frame at %d ends at %d of %d", at, f.end, len(data))
		}
		if err := f.rec.Unmarshal(data[at+8 : at+8+size]); err != nil {
			return nil, err
		}
		all = append(all, f)
		at = f.end
	}
	return all, nil
}

// segments returns the segment files in log order.
func segments(walDir string) ([]string, error) {
	names, err := filepath.Glob(filepath.Join(walDir, "*.wal"))
	slices.Sort(names)
	return names, err
}

// generation describes how older Docker Engine versions wrote segments.
type generation struct {
	// padded: etcd 3.0 began to align frames to eight bytes. Docker 1.12 had etcd 2.3, with no padding
	// and no zeros after the last record.
	padded bool
	// confState: etcd 3.5 (Docker 23.0) began to write it into markers.
	confState bool
}

// age rewrites the segments of a closed log in the format of generation g.
func age(walDir string, g generation) error {
	names, err := segments(walDir)
	if err != nil {
		return err
	}
	var sum uint32
	for _, name := range names {
		if sum, err = ageSegment(name, g, sum); err != nil {
			return fmt.Errorf("age %s: %w", filepath.Base(name), err)
		}
	}
	return nil
}

func ageSegment(name string, g generation, sum uint32) (uint32, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return 0, err
	}
	old, err := frames(data)
	if err != nil {
		return 0, err
	}
	var aged []byte
	for _, f := range old {
		if err := g.strip(&f.rec); err != nil {
			return 0, err
		}
		sum = crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), f.rec.Data)
		f.rec.Crc = sum
		if aged, err = g.add(aged, &f.rec); err != nil {
			return 0, err
		}
	}
	if g.padded && int64(len(aged)) < int64(len(data)) {
		aged = append(aged, make([]byte, len(data)-len(aged))...)
	}
	return sum, os.WriteFile(name, aged, 0o600)
}

func (g generation) strip(rec *walpb.Record) error {
	if rec.Type != wal.SnapshotType || g.confState {
		return nil
	}
	var marker walpb.Snapshot
	if err := marker.Unmarshal(rec.Data); err != nil {
		return err
	}
	marker.ConfState = nil
	var err error
	rec.Data, err = marker.Marshal()
	return err
}

func (g generation) add(to []byte, rec *walpb.Record) ([]byte, error) {
	data, err := rec.Marshal()
	if err != nil {
		return nil, err
	}
	field, pad := uint64(len(data)), -len(data)&7
	if g.padded && pad > 0 {
		field |= uint64(0x80|pad) << 56
		data = append(data, make([]byte, pad)...)
	}
	return append(binary.LittleEndian.AppendUint64(to, field), data...), nil
}

// lastEntry is the frame of the last entry of the last segment.
func lastEntry(t TB, walDir string) (name string, f frame, entry raftpb.Entry) {
	t.Helper()
	names, err := segments(walDir)
	must(t, err)
	name = names[len(names)-1]
	data, err := os.ReadFile(name)
	must(t, err)
	all, err := frames(data)
	must(t, err)
	f = all[len(all)-1]
	if f.rec.Type != wal.EntryType {
		t.Fatal("the last record is of type", f.rec.Type)
	}
	must(t, entry.Unmarshal(f.rec.Data))
	return name, f, entry
}

// engineSegment is the size that dockerd preallocates for each segment (etcd's wal.SegmentSizeBytes).
const engineSegment int64 = 64 * 1000 * 1000

var segmentSize sync.Mutex

func withSegments(size int64, write func() error) error {
	segmentSize.Lock()
	defer segmentSize.Unlock()
	old := wal.SegmentSizeBytes
	wal.SegmentSizeBytes = size
	defer func() { wal.SegmentSizeBytes = old }()
	return write()
}
