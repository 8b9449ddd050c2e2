package snapshot

import (
	"context"
	"iter"
	"strings"
)

// DeltaPrefix is the name prefix of the objects of package delta. Cluster IDs contain no hyphen, so no
// snapshot has this prefix.
const DeltaPrefix = "shipped-log/"

// volumePrefix is the name prefix of volume backups.
const volumePrefix = "volume-"

// RangeLister is a Store that can begin a listing in the middle.
type RangeLister interface {
	// ListAfter is like List, but may omit the names that do not sort after the given name.
	ListAfter(ctx context.Context, prefix, after string) iter.Seq2[Object, error]
}

// ListAfter yields the objects whose name begins with prefix and sorts after the given name. A store
// that is not a RangeLister has to list the earlier names too.
func ListAfter(ctx context.Context, s Store, prefix, after string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		var objects iter.Seq2[Object, error]
		if ranges, ok := s.(RangeLister); ok {
			objects = ranges.ListAfter(ctx, prefix, after)
		} else {
			objects = s.List(ctx, prefix)
		}
		for o, err := range objects {
			if (err != nil || o.Name > after) && !yield(o, err) {
				return
			}
		}
	}
}

// listWithoutDeltas skips deltas and volume backups, which may be millions of objects.
func listWithoutDeltas(ctx context.Context, s Store, prefix string) iter.Seq2[Object, error] {
	return skip(ctx, s, prefix, s.List(ctx, prefix))
}

func skip(ctx context.Context, s Store, prefix string, objects iter.Seq2[Object, error]) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		for o, err := range objects {
			for _, other := range []string{DeltaPrefix, volumePrefix} {
				if last := len(other) - 1; err == nil && strings.HasPrefix(o.Name, other) {
					skip(ctx, s, prefix, ListAfter(ctx, s, prefix, other[:last]+string(other[last]+1)))(yield)
					return
				}
			}
			if !yield(o, err) {
				return
			}
		}
	}
}
