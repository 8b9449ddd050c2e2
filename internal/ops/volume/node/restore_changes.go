package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/datadir"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// restorePart writes the files of a part below dir. The disk never has two versions of a file at once.
func restorePart(ctx context.Context, r *restic.Repository, p volumes.Part, dir string) error {
	kept, err := p.ReadKept(ctx, r)
	var outdated, only []string
	if err == nil && kept != nil {
		outdated, err = largeOutdated(ctx, r, p, kept)
	}
	if p.Nested || len(outdated) > 0 {
		only = p.Paths()
	}
	if err == nil {
		err = r.Restore(ctx, p.Snapshot, append(only, outdated...), dir)
	}
	if err != nil {
		return remoteError{err.Error(), ErrUnreadable}
	}
	if p.ChangesSnapshot == "" {
		return nil
	}
	return addChanges(ctx, r, p, dir, kept)
}

// largeOutdated returns the largest files of the live upload that a restore does not keep, as negated paths for restic.
// restic compares each file with each pattern, so the others are downloaded and then removed.
func largeOutdated(ctx context.Context, r *restic.Repository, p volumes.Part, kept map[string]bool) (negated []string, err error) {
	const minBytes, maxFiles = 1 << 20, 200
	var all []restic.Entry
	err = r.List(ctx, p.Snapshot, []string{p.Path}, func(e restic.Entry) {
		isExact := !strings.ContainsRune(e.Path, utf8.RuneError) // see restic.Printed
		if e.Type == "file" && e.Size >= minBytes && isExact && !kept[e.Path] {
			all = append(all, e)
		}
	})
	slices.SortFunc(all, func(a, b restic.Entry) int { return cmp.Compare(b.Size, a.Size) })
	for _, e := range all[:min(len(all), maxFiles)] {
		negated = append(negated, "!"+e.Path)
	}
	return negated, err
}

// addChanges completes the files of a part, which restic has restored below dir, with the snapshot of its changes. That gets a
// directory of its own, so that no link in the first snapshot can redirect restic.
func addChanges(ctx context.Context, r *restic.Repository, p volumes.Part, dir string, kept map[string]bool) error {
	to, err := inSnapshot(dir, p.Path)
	if errors.Is(err, fs.ErrNotExist) && p.Nested { // its directory was away during the live copy
		err = mkdirInside(dir, p.Path)
	}
	if err == nil && kept != nil {
		err = keepOnly(to, p.Path, kept)
	}
	if err != nil {
		return err
	}
	later, err := os.MkdirTemp(dir, ".swarmdr-later-")
	if err != nil {
		return err
	}
	if err := durable.SyncFileSystem(dir); err != nil { // some file systems free the space only now
		return err
	}
	if err := r.Restore(ctx, p.ChangesSnapshot, p.ChangesPaths(), later); err != nil {
		return remoteError{err.Error(), ErrUnreadable}
	}
	for _, name := range p.ChangesPaths() {
		if err := layOver(later, name, to); err != nil && (name == p.Paused || !errors.Is(err, errNotInSnapshot)) {
			return err
		}
	}
	for name := range kept {
		if filepath.Base(name) != datadir.LostAndFound && !pathExists(to+name[len(p.Path):]) {
			return fmt.Errorf("%w: its snapshots lack a file that the backup lists", ErrUnreadable)
		}
	}
	return durable.Remove(later)
}

func mkdirInside(dir, name string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // the file system is synced later
	return root.MkdirAll("."+name, 0o700)
}

// keepOnly removes what is not listed from dir, which has the files of the path top.
func keepOnly(dir, top string, kept map[string]bool) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == dir || kept[top+path[len(dir):]] {
			return err
		}
		parent, err := os.Lstat(filepath.Dir(path))
		if err == nil {
			err = errors.Join(os.RemoveAll(path), os.Chtimes(filepath.Dir(path), time.Time{}, parent.ModTime()))
		}
		if err == nil && e.IsDir() {
			return fs.SkipDir
		}
		return err
	})
}

var errNotInSnapshot = errors.New("it is not in the snapshot")

// layOver moves a directory of a snapshot that is restored below dir into another directory.
func layOver(dir, name, to string) error {
	from, err := inSnapshot(dir, name)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", name, errNotInSnapshot)
	}
	if err != nil {
		return err
	}
	return mergeWithTime(from, to, from)
}
