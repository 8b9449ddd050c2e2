package delta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// MaxObject is the size of the largest delta that Load and Parse accept, in bytes.
const MaxObject = maxPlain + 1<<20

// Stored is a delta in a listing.
type Stored struct {
	Name
	Size     int64     // in bytes
	Modified time.Time // by the store's clock
}

// Put stores the result of Seal. An existing name is not an error: another writer, or an earlier
// attempt, has stored the same entries.
func Put(ctx context.Context, s snapshot.Store, name Name, object []byte) error {
	err := s.Put(ctx, name.String(), func(w io.Writer) error {
		_, err := w.Write(object)
		return err
	})
	if err != nil && !errors.Is(err, snapshot.ErrExist) {
		return storeError(s, err)
	}
	return nil
}

// Load reads a delta. It may return an error from Parse, snapshot.ErrNotExist, or snapshot.ErrStore if
// the store fails.
func Load(ctx context.Context, s snapshot.Store, name Name, trusted []string) (*Delta, error) {
	object, err := readObject(ctx, s, name, MaxObject+1)
	if err != nil {
		return nil, err
	}
	d, err := Parse(name, object, trusted)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return d, nil
}

// loadHeader is Load without the content, which it does not check.
func loadHeader(ctx context.Context, s snapshot.Store, name Name, trusted []string) (*Header, error) {
	const maxHeader = 32 << 10 // bytes; it has a certificate chain
	object, err := readObject(ctx, s, name, maxHeader)
	if err != nil {
		return nil, err
	}
	d, err := parseHeader(name, object, trusted)
	if err != nil {
		return nil, err
	}
	return &d.Header, nil
}

func readObject(ctx context.Context, s snapshot.Store, name Name, limit int64) ([]byte, error) {
	r, err := s.Get(ctx, name.String())
	if errors.Is(err, snapshot.ErrNotExist) {
		return nil, err
	}
	if err != nil {
		return nil, storeError(s, err)
	}
	object, err := io.ReadAll(io.LimitReader(r, limit))
	if err := errors.Join(err, r.Close(), ctx.Err()); err != nil {
		return nil, storeError(s, err)
	}
	return object, nil
}

// List yields the merged or the small deltas of a [Log] that end at the index
// from or later, in the order of their last indexes. It reads no object.
func List(ctx context.Context, s snapshot.Store, log string, merged bool, from uint64) iter.Seq2[Stored, error] {
	return func(yield func(Stored, error) bool) {
		for o, err := range snapshot.ListAfter(ctx, s, directory(log, merged), indexPrefix(log, merged, from)) {
			if err != nil {
				yield(Stored{}, storeError(s, err))
				return
			}
			if name, err := ParseName(o.Name); err == nil && !yield(Stored{name, o.Size, o.Modified}, nil) {
				return
			}
		}
	}
}

// Exists reports whether the store has a delta of the [Log].
func Exists(ctx context.Context, s snapshot.Store, log string) (bool, error) {
	for _, merged := range []bool{true, false} {
		for _, err := range List(ctx, s, log, merged, 0) {
			return err == nil, err
		}
	}
	return false, nil
}

// listRange is listKind for both kinds, sorted byFirst. It lists the small ones
// first, because they are removed after their merge.
func listRange(ctx context.Context, s snapshot.Store, log string, from uint64, to PointInTime) ([]Stored, error) {
	small, err := listKind(ctx, s, log, false, from, to)
	if err != nil {
		return nil, err
	}
	merged, err := listKind(ctx, s, log, true, from, to)
	return slices.SortedStableFunc(slices.Values(append(merged, small...)), byFirst), err
}

// longRun is the number of consecutive irrelevant names after which a listing stops. One name is not
// enough, because the names of two histories interleave.
const longRun = 500

// listKind collects List until it is well beyond a point in time.
func listKind(ctx context.Context, s snapshot.Store, log string, merged bool, from uint64, to PointInTime) ([]Stored, error) {
	var all []Stored
	run := 0
	for d, err := range List(ctx, s, log, merged, from) {
		if err != nil {
			return nil, err
		}
		all = append(all, d)
		if !to.Precedes(d.First, d.From) {
			run = 0
		} else if run++; run == longRun {
			break
		}
	}
	return all, nil
}

// byFirst sorts by the first index, then the longest first.
func byFirst(a, b Stored) int {
	return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(b.Last, a.Last))
}

func storeError(s snapshot.Store, err error) error {
	return fmt.Errorf("%w %s: %w", snapshot.ErrStore, s.URL(), err)
}
