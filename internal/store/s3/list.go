package s3

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// pageSize is the largest number of names that servers return for one request.
const pageSize = 1000

// order is what a process has learned about a server's listings.
type order struct {
	seeks    atomic.Bool // the server honors start-after, which requires sorted listings
	unsorted atomic.Bool
}

// List implements snapshot.Store. It requests pages of 1000 names and no bodies. It skips keys that
// are not valid object names, such as folders that some programs create. If the server does not sort
// its listings, List reads the whole listing first. If that is detected only after the first names
// were yielded, List fails, because callers that rely on the order would miss objects.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	return s.ListAfter(ctx, prefix, "")
}

// ListAfter implements snapshot.RangeLister.
func (s *Store) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[snapshot.Object, error] {
	return listing{s, prefix, after, pageSize}.objects(ctx)
}

// listing selects the names that begin with prefix and sort after another.
type listing struct {
	s             *Store
	prefix, after string
	page          int
}

func (l listing) objects(ctx context.Context) iter.Seq2[snapshot.Object, error] {
	return func(yield func(snapshot.Object, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		if err := l.run(ctx, func(o snapshot.Object) bool { return yield(o, nil) }); err != nil {
			yield(snapshot.Object{}, storeio.ListError{URL: l.s.URL(), Err: plain(err)})
		}
	}
}

// run buffers the first page, to decide whether later pages can be streamed.
func (l listing) run(ctx context.Context, yield func(snapshot.Object) bool) error {
	var held []snapshot.Object
	count := 0
	last := l.after
	streaming := false
	for o, err := range l.unchecked(ctx) {
		if err != nil {
			return err
		}
		if o.Name <= last {
			l.s.order.unsorted.Store(true)
			if streaming {
				return fmt.Errorf("the server listed %s after %s", o.Name, last)
			}
		}
		last = o.Name
		held = append(held, o)
		count++
		if count == l.page {
			streaming = l.s.sorts(ctx, l.prefix)
		}
		if streaming {
			if !yieldAll(held, yield) {
				return nil
			}
			held = held[:0]
		}
	}
	var err error
	if !streaming && count > l.page {
		held, err = l.again(ctx, held)
	}
	if err == nil {
		yieldAll(l.sorted(held), yield)
	}
	return err
}

func yieldAll(objects []snapshot.Object, yield func(snapshot.Object) bool) bool {
	return !slices.ContainsFunc(objects, func(o snapshot.Object) bool { return !yield(o) })
}

// again adds a second listing with different page boundaries. rclone re-sorts by time for each page,
// so after a write, an object can swap places with an object on the previous page that has the same
// time.
func (l listing) again(ctx context.Context, objects []snapshot.Object) ([]snapshot.Object, error) {
	l.page -= l.page / 10
	for o, err := range l.unchecked(ctx) {
		if err != nil {
			return nil, err
		}
		objects = append(objects, o)
	}
	return objects, nil
}

// sorted also removes duplicates: rclone starts over if the last name of a page was deleted.
func (l listing) sorted(objects []snapshot.Object) []snapshot.Object {
	byName := map[string]snapshot.Object{}
	for _, o := range objects {
		if o.Name > l.after {
			byName[o.Name] = o
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b snapshot.Object) int { return strings.Compare(a.Name, b.Name) })
}

// maxRepeats is how often a name may occur before the listing is considered endless.
const maxRepeats = 20

var errEndlessListing = errors.New("the server's listing does not end")

// unchecked yields the objects in the server's order.
func (l listing) unchecked(ctx context.Context) iter.Seq2[snapshot.Object, error] {
	root := l.s.root()
	options := minio.ListObjectsOptions{Prefix: root + l.prefix, Recursive: true, MaxKeys: l.page}
	options.FetchOwner = new(false) // by default, minio-go downloads the owner with each name
	if l.after != "" {
		// No name lies between the two. Given the name of an object, rclone would omit all older ones.
		options.StartAfter = root + l.after + "!"
	}
	return func(yield func(snapshot.Object, error) bool) {
		seen := map[string]int{}
		for info := range l.s.core.ListObjectsIter(ctx, l.s.o.Bucket, options) {
			name, ok := strings.CutPrefix(info.Key, root)
			if l.s.order.unsorted.Load() {
				seen[name]++
			}
			err := info.Err
			switch {
			case err != nil:
			case !validName(name) || strings.HasPrefix(name, probePrefix):
				continue
			case !ok:
				err = errors.New("the server listed a name that was not requested")
			case seen[name] > maxRepeats:
				err = fmt.Errorf("%w: it repeats %s", errEndlessListing, name)
			}
			if !yield(snapshot.Object{Name: name, Size: info.Size, Modified: info.LastModified, ETag: info.ETag}, err) || err != nil {
				return
			}
		}
		if err := ctx.Err(); err != nil {
			yield(snapshot.Object{}, err)
		}
	}
}

// sorts reports whether the server lists names in order. A sorted first page is not enough: rclone
// sorts by time, which often gives the same order. So sorts requests the names after the last possible
// name, which needs no write permission. prefix must have objects.
func (s *Store) sorts(ctx context.Context, prefix string) bool {
	if s.order.unsorted.Load() || s.order.seeks.Load() {
		return !s.order.unsorted.Load()
	}
	end := s.root() + prefix + "~"
	for info := range s.core.ListObjectsIter(ctx, s.o.Bucket, minio.ListObjectsOptions{Prefix: s.root() + prefix, StartAfter: end, Recursive: true, MaxKeys: 1}) {
		if info.Err != nil {
			return false // reading the whole listing is correct in either case
		}
		if info.Key <= end {
			s.order.unsorted.Store(true)
			return false
		}
		break
	}
	s.order.seeks.Store(true)
	return true
}

// Delete implements snapshot.Store. In a versioned bucket it creates a delete marker, and the bucket's
// lifecycle rule removes the version. So a backup host does not need permission to delete versions. A
// snapshot's marker is deleted even if it is locked, for example by the bucket's default retention:
// the lock protects only its version.
func (s *Store) Delete(ctx context.Context, name string) error {
	key, err := s.key(name)
	if err != nil {
		return err
	}
	until, held, err := s.locked(ctx, key)
	if missing(err) {
		return nil
	}
	if err == nil && held != "" && (held == legalHold || !snapshot.IsMarker(name)) {
		return fmt.Errorf("delete %s: %w %s", name, snapshot.ErrLocked, held)
	}
	if err == nil {
		err = s.core.RemoveObject(ctx, s.o.Bucket, key, minio.RemoveObjectOptions{})
	}
	if err == nil || missing(err) {
		return nil
	}
	if refusedByLock(err, until) {
		return fmt.Errorf("delete %s: %w: %v", name, snapshot.ErrLocked, plain(err))
	}
	return fmt.Errorf("delete %s: %w", name, plain(err))
}
