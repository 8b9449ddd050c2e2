package delta

import (
	"errors"
	"fmt"
	"iter"
	"os"
	"slices"
	"time"
)

// ErrMissing is in the tree of Chain.Break if no delta has the next entry, but
// later ones exist.
var ErrMissing = errors.New("a delta is missing")

// Chain is the entries that deltas add to a snapshot. Close it when done.
type Chain struct {
	// Last is the last entry, and Time is when it was written. If the deltas add nothing, both come
	// from the snapshot.
	Last Point
	Time time.Time
	// Complete is true if the chain is known to reach the requested point in time.
	Complete bool
	// Break is the reason why the chain ends although the store has later deltas. It wraps ErrMissing,
	// ErrNotEndorsed, or an error from Parse or Delta.Open.
	Break error
	// Ambiguous is true if deltas that predate timelines continue the snapshot in more than one way,
	// so that the chain may belong to the wrong history.
	Ambiguous bool

	leadership uint64 // under which Last was shipped
	links      []*link
	scratch    *os.File // unnamed file with the compressed records
}

// Len returns how many deltas the chain has.
func (c *Chain) Len() int { return len(c.links) }

// After returns the last index of the snapshot that the deltas do not replace.
func (c *Chain) After() uint64 {
	if len(c.links) == 0 {
		return c.Last.Index
	}
	return c.links[0].from - 1
}

// Close deletes the plaintext.
func (c *Chain) Close() error { return c.scratch.Close() }

// Entries yields the entries starting at an index. An entry's data is valid until the next entry is
// yielded. Entries keeps one delta in memory and is safe for concurrent use. It may yield ErrDamaged
// or an error from the scratch file.
func (c *Chain) Entries(from uint64) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		r := linkReader{scratch: c.scratch}
		for i, l := range c.links {
			first := max(from, l.from)
			last := l.last.Index
			if i+1 < len(c.links) {
				last = c.links[i+1].from - 1
			}
			if first > last {
				continue
			}
			entries, err := r.read(l)
			if err != nil {
				yield(Entry{}, err)
				return
			}
			for _, e := range entries[first-l.name.First : last-l.name.First+1] {
				if !yield(e, nil) {
					return
				}
			}
		}
	}
}

// link is a delta that follows from the snapshot. Links form a tree, whose root
// stands for the snapshot.
type link struct {
	name   Name
	header Header
	parent *link
	from   uint64    // the first index that it adds to its parent
	last   Point     // its last entry up to the requested point in time
	time   time.Time // of that entry
	offset int64     // of its compressed records in the scratch file
	size   int
}

// linkReader reads links, and caches the last link read.
type linkReader struct {
	unpacker
	scratch *os.File
	packed  []byte
	held    *link
}

// read returns all entries of the delta. They are valid until the next call.
func (r *linkReader) read(l *link) ([]Entry, error) {
	if r.held == l {
		return r.entries, nil
	}
	r.held, r.packed = nil, slices.Grow(r.packed[:0], l.size)[:l.size]
	if _, err := r.scratch.ReadAt(r.packed, l.offset); err != nil {
		return nil, fmt.Errorf("read decrypted deltas: %w", err)
	}
	entries, err := r.unpack(&l.header, r.packed)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", l.name, err)
	}
	r.held = l
	return entries, nil
}
