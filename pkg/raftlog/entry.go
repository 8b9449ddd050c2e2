package raftlog

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
)

// EntryKind describes what an entry does.
type EntryKind string

// The kinds of entries. A leader begins its term with an empty entry. An unreadable entry is before
// the raft snapshot and needs a key that the manager no longer has. That is normal, but its content is
// unknown.
const (
	EntryNormal     EntryKind = "normal"
	EntryConfChange EntryKind = "confchange"
	EntryEmpty      EntryKind = "empty"
	EntryUnreadable EntryKind = "unreadable"
)

const entryRecord = wal.EntryType

// Entry is one decrypted entry of the log.
type Entry struct {
	Index, Term uint64
	Kind        EntryKind
	// Committed is true if Index does not exceed the commit index on disk. Later
	// entries may have been acknowledged too.
	Committed bool
	// Actions change objects. Either all of them take effect or none.
	Actions []Action
	// ConfChange is set only for entries of that kind.
	ConfChange *ConfChange
	// RequestID is a random number chosen by the manager that proposed the entry.
	RequestID uint64
	// Size counts the bytes of the encrypted data.
	Size int
	// Seen is the time that an [Extension] has for the entry, otherwise zero.
	Seen time.Time
}

// Time returns when the newest object of the entry was written, by the clock of the leader at that
// time. If the entry creates or updates no object, it is Seen.
func (e Entry) Time() time.Time {
	if own := e.Written(); !own.IsZero() {
		return own
	}
	return e.Seen
}

// Written is Time without Seen: it is zero for an entry that has no timestamp.
func (e Entry) Written() time.Time {
	var newest time.Time
	for _, a := range e.Actions {
		if t := a.Object.Updated(); a.Op != Remove && t.After(newest) {
			newest = t
		}
	}
	return newest
}

// Entries returns the entries from the given index on, in order, and decrypts them one by one. It
// returns only the final version of each. It starts no earlier than [Log.FirstIndex]. An error ends
// the sequence: [ErrNoDecrypter], [ErrNewerFormat], [*DamageError], or an error from the decrypter or
// the file system.
func (l *Log) Entries(from uint64) iter.Seq2[Entry, error] {
	if l.dec == nil {
		return failWith[Entry](ErrNoDecrypter)
	}
	return walk(reread[Entry](l, from), func(_ *batch[Entry], it *item[Entry]) {
		it.out, it.err = l.entry(it.at, it.raw, nil)
		it.out.Seen = it.seen
		if it.err == nil && it.out.Kind == EntryNormal {
			it.err = it.at.mark(it.out.check())
		}
	})
}

// check decodes the objects of an entry completely.
func (e Entry) check() error {
	for _, a := range e.Actions {
		if _, err := kinds[rank(a.Object.Kind)].shape().Check(a.Object.raw); err != nil {
			return &DamageError{Breaks: Content, What: fmt.Sprintf("decode %s in entry %d", a.Object, e.Index), Err: err}
		}
	}
	return nil
}

// Walk is a faster [Log.Entries] for reading all of a large log. It calls f for each entry, several at
// a time, and yields the results in log order. The entry and everything that refers to it are valid
// only until the body of the loop ends: copy what you keep. Walk reads objects only as far as their
// names, so other damage is detected only when they are rendered.
func Walk[T any](l *Log, from uint64, f func(Entry) (T, error)) iter.Seq2[T, error] {
	if l.dec == nil {
		return failWith[T](ErrNoDecrypter)
	}
	return walk(reread[T](l, from), func(_ *batch[T], it *item[T]) {
		e, err := l.entry(it.at, it.raw, &it.plain)
		if err == nil {
			e.Seen = it.seen
			it.out, err = f(e)
		}
		it.err = err
	})
}

func failWith[T any](err error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		yield(none, err)
	}
}

// entry decrypts and decodes an entry, into buffer if it is not nil.
func (l *Log) entry(at place, raw raftpb.Entry, buffer *[]byte) (Entry, error) {
	e := Entry{Index: raw.Index, Term: raw.Term, Committed: raw.Index <= l.scan.state.Commit, Size: len(raw.Data)}
	plain, err := l.decrypt(raw.Index, at, raw.Data, buffer)
	if errors.Is(err, ErrOldKey) {
		e.Kind = EntryUnreadable
		return e, nil
	}
	if err != nil {
		return Entry{}, err
	}
	switch {
	case raw.Type == raftpb.EntryConfChange:
		err = e.decodeConfChange(plain)
	case raw.Type != raftpb.EntryNormal:
		return Entry{}, fmt.Errorf("entry %d has type %s: %w", raw.Index, raw.Type, ErrNewerFormat)
	case len(plain) == 0:
		e.Kind = EntryEmpty
	default:
		err = e.decodeActions(plain)
	}
	return e, at.mark(err)
}

// decrypt decrypts the data of an entry. Entries before the raft snapshot stay on disk until their
// whole segment is obsolete, but dockerd drops their key as soon as the snapshot is written
// (manager/deks.go). If they cannot be decrypted, the error is ErrOldKey.
func (l *Log) decrypt(index uint64, at place, data []byte, buffer *[]byte) ([]byte, error) {
	var dst []byte
	if buffer != nil {
		dst = slices.Grow((*buffer)[:0], len(data))
	}
	dec := l.dec
	if l.ext.holds(index) {
		dec = clearText{}
	}
	plain, err := dec.AppendDecrypt(dst, data)
	if err == nil {
		if buffer != nil {
			*buffer = plain
		}
		return plain, nil
	}
	if index <= l.RaftSnapshot().Index {
		return nil, fmt.Errorf("decrypt entry %d: %w", index, ErrOldKey)
	}
	return nil, fmt.Errorf("decrypt entry %d in %s: %w", index, at, err)
}

func (e *Entry) decodeConfChange(plain []byte) error {
	cc, damage := decodeConfChange(plain)
	if damage != nil {
		return damage
	}
	cc.Index = e.Index
	e.Kind = EntryConfChange
	e.ConfChange = &cc
	return nil
}

// place is the position of an entry in a file.
type place struct {
	file   string
	offset int64
}

func (p place) String() string { return fmt.Sprintf("%s at byte %d", p.file, p.offset) }

// mark adds the place to a DamageError.
func (p place) mark(err error) error {
	var damage *DamageError
	if errors.As(err, &damage) {
		damage.File = p.file
		damage.Offset = p.offset
	}
	return err
}
