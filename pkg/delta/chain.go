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
	// Last is the last entry, and Time when it was written. If the deltas add
	// nothing, they are those of the snapshot.
	Last Point
	Time time.Time
	// Complete is true if the chain is known to reach the wanted point in time.
	Complete bool
	// Break says why the chain ends although the store has later deltas. In its tree
	// is ErrMissing, ErrNotEndorsed, or an error of Parse or Delta.Open.
	Break error
	// Ambiguous is true if deltas from before timelines existed continue the snapshot in another
	// way too, so that the chain may be of the wrong history.
	Ambiguous bool

	leadership uint64 // under which Last was shipped
	links      []*link
	scratch    *os.File // packed records, without a name
}

// Len returns how many deltas the chain has.
func (c *Chain) Len() int { return len(c.links) }

// After returns the last index of the snapshot that stays.
func (c *Chain) After() uint64 {
	if len(c.links) == 0 {
		return c.Last.Index
	}
	return c.links[0].from - 1
}

// Close deletes the plaintext.
func (c *Chain) Close() error { return c.scratch.Close() }

// Entries yields the entries from an index on. Their data is valid until the next
// one. It holds one delta in memory. Several goroutines may call it. Errors are
// ErrDamaged and those of the scratch file.
func (c *Chain) Entries(from uint64) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		r := linkReader{scratch: c.scratch}
		for i, l := range c.links {
			first, last := max(from, l.from), l.last.Index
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
	last   Point     // its last entry up to the wanted point in time
	time   time.Time // of that entry
	offset int64     // of its packed records in the scratch file
	size   int
}

// linkReader reads links, and keeps the last one.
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
