package logview

import (
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// watch detects changes to a log's files by name, size and time. Size is not enough, because dockerd
// preallocates segments.
type watch struct {
	fsys fs.FS
	seen string // the last listing
}

// mtimeResolution is longer than the resolution of file times. A file that changed within
// it may change again without a new time.
const mtimeResolution = 50 * time.Millisecond

// changed reports whether something changed since the last call. The first call
// returns true.
func (w *watch) changed() bool {
	now := time.Now()
	list, newest := w.list()
	if list == w.seen {
		return false
	}
	w.seen = list
	if age := now.Sub(newest); age < mtimeResolution && age > -mtimeResolution {
		w.forget()
	}
	return true
}

// forget makes the next call of changed return true.
func (w *watch) forget() { w.seen = "" }

// list describes all files, and returns the newest file time. It is never empty: an
// error is part of it, so that a file that vanishes is a change.
func (w *watch) list() (string, time.Time) {
	var b strings.Builder
	var newest time.Time
	for _, root := range []string{"raft", nodecert.KeyFile} {
		err := fs.WalkDir(w.fsys, root, func(name string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := d.Info()
			if err != nil {
				return err
			}
			if info.ModTime().After(newest) {
				newest = info.ModTime()
			}
			fmt.Fprintln(&b, name, info.Size(), info.ModTime().UnixNano())
			return nil
		})
		fmt.Fprintln(&b, root, err)
	}
	return b.String(), newest
}
