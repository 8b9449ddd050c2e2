package raftlog

import (
	"fmt"
	"iter"

	"go.etcd.io/raft/v3/raftpb"
)

// Extension holds entries that continue a log and are kept elsewhere.
type Extension struct {
	// After is the last index of the log that stays. The extension replaces the
	// entries after it.
	After uint64
	// LastIndex and LastTerm identify the extension's last entry.
	LastIndex, LastTerm uint64
	// Entries yields the entries from an index on, without gaps. The data need only be valid until the
	// next entry.
	Entries func(from uint64) iter.Seq2[PlainEntry, error]
}

// extensionFile stands for the file in errors about an entry of an extension.
const extensionFile = "the shipped log"

// Extend returns the log as it would be with the entries of x, all of them
// committed. It reads and writes nothing. The errors are [ErrNoDecrypter], and
// [ErrNotInLog] if x leaves a gap or replaces a part of the raft snapshot.
func (l *Log) Extend(x Extension) (*Log, error) {
	if l.dec == nil {
		return nil, ErrNoDecrypter
	}
	if l.ext != nil || x.After < l.RaftSnapshot().Index || x.After > l.LastIndex() || x.LastIndex <= x.After {
		return nil, fmt.Errorf("%w: entries %d to %d do not continue it", ErrNotInLog, x.After+1, x.LastIndex)
	}
	long, err := l.decrypted(l.dec)
	if err != nil {
		return nil, err
	}
	s := *l.scan
	s.state.Term = max(s.state.Term, x.LastTerm)
	s.state.Commit = x.LastIndex
	s.torn = nil
	long.scan = &s
	long.ext = &x
	long.held.Store(l.held.Swap(nil))
	return long, nil
}

// holds reports whether the entry at index comes from x, which may be nil.
func (x *Extension) holds(index uint64) bool { return x != nil && index > x.After }

// readExtension adds the entries of x, which may be nil, to a walk.
func readExtension[T any](w *walker[T], x *Extension, from uint64) error {
	if x == nil {
		return nil
	}
	var buf []byte
	for e, err := range x.Entries(max(from, x.After+1)) {
		if err != nil {
			return err
		}
		if len(buf)+len(e.Data) >= min(cap(buf), windowBytes) {
			if buf = w.window(); buf == nil {
				return nil
			}
			buf = buf[:0]
		}
		buf = append(buf, e.Data...)
		w.add(place{file: extensionFile}, raftpb.Entry{Index: e.Index, Term: e.Term, Type: e.Type, Data: buf[len(buf)-len(e.Data):]})
		w.current.items[len(w.current.items)-1].seen = e.Time
	}
	return nil
}
