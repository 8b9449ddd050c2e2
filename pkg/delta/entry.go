package delta

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Entry is a decrypted entry of the log.
type Entry = raftlog.PlainEntry

// Digest is a SHA-256.
type Digest [sha256.Size]byte

// MarshalText returns 64 hexadecimal digits.
func (d Digest) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, d[:]), nil }

// UnmarshalText is the reverse of MarshalText.
func (d *Digest) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(d)) {
		return errors.New("a digest must have 64 digits")
	}
	_, err := hex.Decode(d[:], text)
	return err
}

// Point identifies an entry. Index and term alone are not enough, because they repeat after a
// recovery. Digest is zero if the entry was compacted into a raft snapshot.
type Point struct {
	Index  uint64 `json:"index"`
	Term   uint64 `json:"term"`
	Digest Digest `json:"sha256"`
}

// PointOf identifies e, ignoring its time.
func PointOf(e Entry) Point {
	h := sha256.New()
	h.Write(appendRecordHead(nil, e)[timeBytes:])
	h.Write(e.Data)
	return Point{e.Index, e.Term, Digest(h.Sum(nil))}
}

// IsForced reports whether --force-new-cluster has written the entry: it removes a member without
// the ID of a request (swarmkit raft.go, createConfigChangeEnts).
func IsForced(e Entry) bool {
	var change raftpb.ConfChange
	return e.Type == raftpb.EntryConfChange && change.Unmarshal(e.Data) == nil && change.Type == raftpb.ConfChangeRemoveNode && change.ID == 0
}

// A record is time, index, term, type and length, then the data.
const (
	timeBytes       = 8
	recordHeadBytes = timeBytes + 8 + 8 + 4 + 4
)

func appendRecordHead(dst []byte, e Entry) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.Time.UnixNano()))
	dst = binary.BigEndian.AppendUint64(dst, e.Index)
	dst = binary.BigEndian.AppendUint64(dst, e.Term)
	dst = binary.BigEndian.AppendUint32(dst, uint32(e.Type))
	return binary.BigEndian.AppendUint32(dst, uint32(len(e.Data)))
}

// parseRecords appends the entries in plain to dst. They refer to plain.
func parseRecords(dst []Entry, plain []byte) ([]Entry, error) {
	for be := binary.BigEndian; len(plain) > 0; {
		if len(plain) < recordHeadBytes || uint64(be.Uint32(plain[28:])) > uint64(len(plain)-recordHeadBytes) {
			return nil, errors.New("the last record is truncated")
		}
		end := recordHeadBytes + int(be.Uint32(plain[28:]))
		dst = append(dst, Entry{
			Time: time.Unix(0, int64(be.Uint64(plain))).UTC(), Index: be.Uint64(plain[8:]), Term: be.Uint64(plain[16:]),
			Type: raftpb.EntryType(be.Uint32(plain[24:])), Data: plain[recordHeadBytes:end:end],
		})
		plain = plain[end:]
	}
	return dst, nil
}

// checkOrder fails unless the entries follow prev as in a raft log.
func checkOrder(prev Point, entries []Entry) error {
	if len(entries) == 0 {
		return errors.New("no entries")
	}
	for i := range entries {
		e := &entries[i]
		if e.Index != prev.Index+1 || e.Term < max(prev.Term, 1) {
			return fmt.Errorf("%v does not follow entry %d of term %d", *e, prev.Index, prev.Term)
		}
		prev.Index = e.Index
		prev.Term = e.Term
	}
	return nil
}
