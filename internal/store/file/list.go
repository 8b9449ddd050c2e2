package file

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// List implements snapshot.Store.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	return s.ListAfter(ctx, prefix, "")
}

// ListAfter implements snapshot.RangeLister. It reads only the directories that
// can hold such names, and skips objects that are deleted meanwhile.
func (s *Store) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[snapshot.Object, error] {
	return func(yield func(snapshot.Object, error) bool) {
		err := s.do(ctx, func() error { return cmp.Or(s.checkHostMount(), s.checkNotBare()) })
		if err == nil { // a listing from the cache of the client would hide that the server is gone
			err = cmp.Or(mounts.Table{s.mount()}.Check(ctx, mounts.Timeout)...)
		}
		if err == nil {
			err = listing{s, prefix, after, yield}.walk(ctx, "")
		}
		if err != nil && !errors.Is(err, fs.SkipAll) {
			yield(snapshot.Object{}, storeio.ListError{URL: s.URL(), Err: err})
		}
	}
}

type listing struct {
	store         *Store
	prefix, after string
	yield         func(snapshot.Object, error) bool
}

// walk yields the objects below dir, which is empty or ends with a slash. It
// returns fs.SkipAll when the caller has stopped.
func (l listing) walk(ctx context.Context, dir string) error {
	names, err := ask(ctx, l.store, func() ([]string, error) { return l.names(dir) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, name := range names {
		if strings.HasSuffix(name, "/") {
			err = l.walk(ctx, name)
		} else {
			err = l.yieldFile(ctx, name)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// names returns the relevant entries of dir, sorted. Directories end with a slash, because '-' and '.'
// sort before it.
func (l listing) names(dir string) ([]string, error) {
	f, err := os.Open(filepath.Join(l.store.dir, dir))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	entries, err := f.ReadDir(-1)
	var names []string
	for _, e := range entries {
		name := dir + e.Name()
		switch {
		case isForeign(name):
		case e.IsDir() && l.mayContain(name+"/"):
			names = append(names, name+"/")
		case e.Type().IsRegular() && !isOurs(e.Name()) && strings.HasPrefix(name, l.prefix) && name > l.after:
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, err
}

func (l listing) mayContain(dir string) bool {
	return (strings.HasPrefix(dir, l.prefix) || strings.HasPrefix(l.prefix, dir)) &&
		(dir > l.after || strings.HasPrefix(l.after, dir))
}

func (l listing) yieldFile(ctx context.Context, name string) error {
	info, err := ask(ctx, l.store, func() (fs.FileInfo, error) { return os.Lstat(filepath.Join(l.store.dir, name)) })
	if err == nil && !l.yield(snapshot.Object{Name: name, Size: info.Size(), Modified: info.ModTime()}, nil) {
		return fs.SkipAll
	}
	return err
}
