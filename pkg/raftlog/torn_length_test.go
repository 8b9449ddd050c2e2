package raftlog

import (
	"bytes"
	"errors"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
)

// TestRecordTornAtEachOffset zeroes a record from its first sector boundary on.
func TestRecordTornAtEachOffset(t *testing.T) {
	for _, crc := range []uint32{1, 1 << 8, 1 << 15, 1 << 22, 1 << 31} { // its width moves the length field
		for offset := int64(0); offset < sectorBytes; offset += headerBytes {
			body, err := (&walpb.Record{Type: 2, Crc: crc, Data: bytes.Repeat([]byte("x"), 4000)}).Marshal()
			if err != nil {
				t.Fatal(err)
			}
			clear(body[-(offset+headerBytes)&(sectorBytes-1):])
			_, err = (&frames{offset: offset}).decode(body)
			if bad, ok := errors.AsType[*frameError](err); !ok || !bad.torn {
				t.Errorf("checksum %x at offset %d: got %v, want a torn record", crc, offset, err)
			}
		}
	}
}
