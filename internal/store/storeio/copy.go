package storeio

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Copy is the path of a local file for one listed version of an object. The empty Copy keeps nothing. Its errors cost only a download.
// A write may be partial, so its readers must verify the bytes.
type Copy string

// CopyOf is empty without a directory, and for an object whose listing might not show its next change.
func CopyOf(dir string, o snapshot.Object) Copy {
	const clockStep = time.Second // of the stores that list whole seconds
	isCoarse := o.ETag == "" && o.Modified.Nanosecond() == 0 && time.Since(o.Modified) < clockStep
	if dir == "" || o.Modified.IsZero() || isCoarse {
		return ""
	}
	version := fmt.Append(nil, o.Name, " ", o.Size, o.Modified.UnixNano(), " ", o.ETag)
	return Copy(filepath.Join(dir, fmt.Sprintf("%.16x", sha256.Sum256(version))))
}

func (c Copy) isFresh(maxAge time.Duration) bool {
	info, err := os.Stat(string(c))
	return err == nil && time.Since(info.ModTime()).Abs() < maxAge
}

// Read reports false unless the copy is younger than maxAge.
func (c Copy) Read(maxAge time.Duration) (data []byte, found bool) {
	if !c.isFresh(maxAge) {
		return nil, false
	}
	data, err := os.ReadFile(string(c))
	return data, err == nil
}

// Write creates the directory if it is missing.
func (c Copy) Write(data []byte) {
	if c != "" && os.MkdirAll(filepath.Dir(string(c)), 0o700) == nil {
		_ = os.WriteFile(string(c), data, 0o600)
	}
}

// Remove does nothing if there is no such file.
func (c Copy) Remove() { _ = os.Remove(string(c)) }
