package raftlog

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
)

// FuzzRecord compares our reader of records with etcd's: whatever ours accepts, etcd reads the same
// way. If ours reads a length in advance, that length is correct.
func FuzzRecord(f *testing.F) {
	for _, rec := range records() {
		body, _ := rec.Marshal()
		fr, ok := parseRecord(body)
		if !ok || fr.kind != rec.Type || fr.crc != rec.Crc || !bytes.Equal(fr.data, rec.Data) {
			f.Fatalf("seed %v was read as %v", rec, fr)
		}
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		fr, ok := parseRecord(body)
		if !ok {
			return
		}
		var rec walpb.Record
		if err := rec.Unmarshal(body); err != nil {
			t.Fatalf("accepted, but etcd returns %v", err)
		}
		if fr.kind != rec.Type || fr.crc != rec.Crc || !bytes.Equal(fr.data, rec.Data) {
			t.Fatalf("read as %v, by etcd as %v", fr, rec)
		}
		long := rec.Type == wal.CrcType && rec.Data != nil || len(body) > maxRecordBytes // dockerd never writes these
		if own, ok := recordLength(body); !long && len(rec.Data) > 0 && (!ok || own != len(body)) {
			t.Fatalf("its length was read as %d, %t", own, ok)
		}
	})
}

// FuzzEntry compares our reader of entries with raft's: both accept the same and
// read the same.
func FuzzEntry(f *testing.F) {
	for _, e := range []raftpb.Entry{
		{Term: 1, Index: 1},
		{Term: 3, Index: 300, Type: raftpb.EntryConfChange, Data: []byte("change")},
		{Term: 1 << 63, Index: 1 << 40, Data: bytes.Repeat([]byte("data"), 100)},
	} {
		body, _ := e.Marshal()
		if got, damage := parseEntry(body); damage != nil || !cmp.Equal(got, e) {
			f.Fatalf("seed %v was read as %v, %v", e, got, damage)
		}
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		var want raftpb.Entry
		err := want.Unmarshal(body)
		got, damage := parseEntry(body)
		if (damage == nil) != (err == nil) {
			t.Fatalf("damage %v, raft says %v", damage, err)
		}
		if damage == nil && !cmp.Equal(got, want) {
			t.Fatalf("read as %v, by raft as %v", got, want)
		}
	})
}
