package raftlog

import (
	"errors"
	"fmt"
	"iter"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// PlainEntry is an entry that is decrypted but not decoded. It is identical on all managers,
// regardless of their keys. Printing it shows no secrets.
type PlainEntry struct {
	Index, Term uint64
	Type        raftpb.EntryType
	Data        []byte `json:"-"`
	// Time is when the entry was written or first seen, the zero time if unknown.
	Time time.Time
}

// Format writes index and term, for every verb.
func (e PlainEntry) Format(f fmt.State, _ rune) {
	fmt.Fprintf(f, "entry %d of term %d", e.Index, e.Term)
}

// Written returns when the newest object of the entry was written, by the leader's clock. It is the
// zero time if the entry creates or updates no object.
func (e PlainEntry) Written() time.Time {
	var decoded Entry
	if e.Type != raftpb.EntryNormal || len(e.Data) == 0 || decoded.decodeActions(e.Data) != nil {
		return time.Time{}
	}
	return decoded.Time()
}

// PlainEntries is [Log.Entries] without decoding, and with the same errors. It
// leaves out unreadable entries. The caller owns the data.
func (l *Log) PlainEntries(from uint64) iter.Seq2[PlainEntry, error] {
	if l.dec == nil {
		return failWith[PlainEntry](ErrNoDecrypter)
	}
	all := walk(reread[PlainEntry](l, from), func(_ *batch[PlainEntry], it *item[PlainEntry]) {
		data, err := l.decrypt(it.raw.Index, it.at, it.raw.Data, nil)
		if !errors.Is(err, ErrOldKey) {
			it.out = PlainEntry{it.raw.Index, it.raw.Term, it.raw.Type, data, it.seen}
			it.err = err
		}
	})
	return func(yield func(PlainEntry, error) bool) {
		for e, err := range all {
			if (e.Index != 0 || err != nil) && !yield(e, err) {
				return
			}
		}
	}
}
