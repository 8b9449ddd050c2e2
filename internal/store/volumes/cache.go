package volumes

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Cache keeps the records that a host has downloaded. A copy is used only while the store lists its object with the
// same size, time and ETag, and its signature is verified like any other. Errors of the cache cost only a download.
// Any number of processes may share it. The zero value keeps nothing.
type Cache struct {
	// Dir is used only if it exists.
	Dir string
	// MaxAge is the time after which a record is downloaded again, which shows a change that the listing hides.
	MaxAge time.Duration
}

// dirOf returns "" if there is no cache.
func (c Cache) dirOf(store snapshot.Store, cluster string) string {
	if _, err := os.Stat(c.Dir); err != nil {
		return ""
	}
	return filepath.Join(c.Dir, fmt.Sprintf("%.8x", sha256.Sum256([]byte(store.URL()+" "+cluster))))
}

// download returns the record of an entry. It uses a copy only if accept does.
func (c Cache) download(ctx context.Context, e *entry, accept func([]byte) bool) error {
	if data, found := e.cached.Read(c.MaxAge); found && accept(data) {
		return nil
	}
	data, err := storeio.Get(ctx, e.store, e.object, maxObject)
	if err != nil {
		return err
	}
	if accept(data) {
		e.cached.Write(data)
	} else {
		e.cached.Remove()
	}
	return nil
}

// store writes a signed record, and keeps the copy that it reads back. It lists the record first, so that a change
// after the download differs from the listed version. A failed listing costs only a later download.
func (c Cache) store(ctx context.Context, b *Backup) error {
	if err := storeio.Put(ctx, b.Store, b.object(), b.signed); err != nil {
		return err
	}
	dir := c.dirOf(b.Store, b.Cluster)
	var listed snapshot.Object
	if dir != "" {
		for o, err := range b.Store.List(ctx, b.object()) {
			if err == nil && o.Name == b.object() {
				listed = o
			}
		}
	}
	if err := storeio.Verify(ctx, b.Store, b.object(), b.signed, maxObject); err != nil {
		return err
	}
	storeio.CopyOf(dir, listed).Write(b.signed)
	return nil
}

// evict removes the copies of the objects that a listing lacks, unless they are newer than that listing.
func evict(dir string, isListed map[storeio.Copy]bool, listed time.Time) {
	files, _ := os.ReadDir(dir) // there may be none
	for _, f := range files {
		path := storeio.Copy(filepath.Join(dir, f.Name()))
		if isListed[path] {
			continue
		}
		if info, err := f.Info(); err == nil && info.ModTime().Before(listed) {
			path.Remove()
		}
	}
}
