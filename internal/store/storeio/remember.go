package storeio

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"iter"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	// rememberFor is the time after which an object is downloaded again, which shows damage that the listing hides.
	rememberFor   = time.Hour
	maxRemembered = 1 << 20
)

// Remember returns a view of s for one look. It downloads no small object that it has listed with the ETag, the size and the time of
// a copy in stateDir. Its first download is always real, which shows that the keys may still read. Errors of the copies cost only a
// download. It is safe for concurrent use, also by several processes.
func Remember(s snapshot.Store, stateDir string) snapshot.Store {
	return newRemembering(s, stateDir, true)
}

// Refresh returns a view of s whose downloads are all real. Each one renews the copy for Remember, or removes it if it fails.
func Refresh(s snapshot.Store, stateDir string) snapshot.Store {
	return newRemembering(s, stateDir, false)
}

func newRemembering(s snapshot.Store, stateDir string, usesCopies bool) *remembering {
	v := &remembering{Store: s, dir: filepath.Join(stateDir, "listed"), usesCopies: usesCopies}
	files, _ := os.ReadDir(v.dir) // there may be none
	for _, f := range files {
		if c := Copy(filepath.Join(v.dir, f.Name())); !c.isFresh(rememberFor) {
			c.Remove()
		}
	}
	return v
}

type remembering struct {
	snapshot.Store
	dir        string
	usesCopies bool
	// listed has a snapshot.Object for each name.
	listed        sync.Map
	hasDownloaded atomic.Bool
}

func (s *remembering) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	return func(yield func(snapshot.Object, error) bool) {
		for o, err := range s.Store.List(ctx, prefix) {
			if err == nil && o.ETag != "" && o.Size <= maxRemembered {
				s.listed.Store(o.Name, o)
			}
			if !yield(o, err) {
				return
			}
		}
	}
}

// ListAfter implements snapshot.RangeLister.
func (s *remembering) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[snapshot.Object, error] {
	return snapshot.ListAfter(ctx, s.Store, prefix, after)
}

func (s *remembering) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	listed, isListed := s.listed.Load(name)
	if !isListed {
		return s.Store.Get(ctx, name)
	}
	o := listed.(snapshot.Object)
	o.Name = s.URL() + " " + name // all stores share the directory
	file := CopyOf(s.dir, o)
	if data, isWhole := readSummed(file); isWhole && s.usesCopies && s.hasDownloaded.Swap(true) {
		return io.NopCloser(bytes.NewReader(data)), nil
	}

	data, err := Get(ctx, s.Store, name, maxRemembered+1)
	if err != nil || int64(len(data)) != o.Size { // it has changed since the listing
		file.Remove()
		if err != nil {
			return nil, err
		}
		return s.Store.Get(ctx, name)
	}
	s.hasDownloaded.Store(true)
	sum := sha256.Sum256(data)
	file.Write(append(sum[:], data...))
	return io.NopCloser(bytes.NewReader(data)), nil
}

func readSummed(file Copy) (data []byte, isWhole bool) {
	data, _ = file.Read(rememberFor)
	if len(data) < sha256.Size {
		return nil, false
	}
	return data[sha256.Size:], sha256.Sum256(data[sha256.Size:]) == [sha256.Size]byte(data)
}
