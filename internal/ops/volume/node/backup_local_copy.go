package node

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// localCopy has the changes of one root, as they were during the pause.
type localCopy struct {
	*liveCopy
	changes
	dir         string
	hasReflinks bool
}

// at returns where the copy of a path is.
func (l *localCopy) at(path string) string { return filepath.Join(l.dir, "data", path[len(l.path):]) }

func (l *localCopy) keptFile() string { return filepath.Join(l.dir, "kept") }

// isWhole reports whether the copy has all of a source, so that a restore does not need the live upload for it.
func (l *localCopy) isWhole(s source) bool {
	_, isCopied := slices.BinarySearch(l.paths, s.path)
	return len(l.uploads) == 0 || (s.isFile && isCopied)
}

// pauseForLocalCopy copies the changes locally during a pause, and then uploads them. It may return errCannotStage.
func (in *instant) pauseForLocalCopy(ctx context.Context) error {
	return in.withLocalCopies(ctx, func(all []*localCopy) error {
		in.releaseSQLite()
		in.toEachStore(ctx, func(ctx context.Context, r *repository, c *volumes.Contents) error {
			in.describe(c, in.consistency())
			for _, l := range all {
				if err := in.uploadLocal(ctx, r, l, c); err != nil {
					return err
				}
			}
			return nil
		})
		return in.measure(time.Time{})
	})
}

// withLocalCopies pauses the writers for a copy of the changes of each root, and removes the copies after upload.
func (in *instant) withLocalCopies(ctx context.Context, upload func([]*localCopy) error) (err error) {
	var all []*localCopy
	removeCopies := func() error { return nil }
	defer func() { err = cmp.Or(removeCopies(), err) }()
	err = in.inTurn(ctx, func() error {
		var dirs []string
		if dirs, removeCopies, err = in.createStagingDirs(ctx, outermost(in.sources)); err != nil {
			return err
		}
		for i, c := range in.roots {
			all = append(all, &localCopy{c, c.changesOf(c.after), dirs[i], hasReflinks(dirs[i])})
		}
		if err := in.awaitSpace(ctx, all); err != nil {
			return err
		}
		for _, l := range all {
			if l.hasReflinks { // a reflink waits until the file's pages are written
				if err := durable.SyncFileSystem(l.dir); err != nil {
					return err
				}
			}
		}
		return in.whilePaused(ctx, in.sources, func(ctx context.Context) error { return in.stageAll(ctx, all) })
	})
	if err != nil {
		return err
	}
	for _, l := range all {
		if err := l.writeKept(); err != nil {
			return err
		}
		if l.lacksACLs() {
			in.warnings = append(in.warnings, fmt.Sprintf(uncopiedACLsWarning, l.Data))
		}
	}
	return upload(all)
}

// stageAll runs during the pause, when no container can put a symbolic link in the way of cp.
func (in *instant) stageAll(ctx context.Context, all []*localCopy) error {
	var estimate time.Duration
	for _, l := range all {
		now, err := list(l.path, func(path string) bool { return l.isOutOfScope(path) || l.excludes(path) })
		if err != nil {
			return err
		}
		if l.scope == nil {
			l.after = now
		}
		l.changes = l.changesOf(now)
		estimate += l.duration(l.hasReflinks)
	}
	if in.Automatic && estimate > in.Timeout {
		return in.tooMuch()
	}
	for len(all) > 0 {
		if err := checkStagingSpace(all); err != nil {
			return err
		}
		l := all[0]
		err := l.stage(ctx, in.sources)
		if l.hasReflinks && errors.Is(err, errCannotStage) { // a file may be on another file system, or be NOCOW on btrfs
			l.hasReflinks = false
			err = os.RemoveAll(l.at(l.path))
		} else {
			all = all[1:]
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// stage copies the changed paths with their directories. It makes the hard links by itself, because cp sees only one
// command line, and compares only inode numbers.
func (l *localCopy) stage(ctx context.Context, sources []source) error {
	if l.isFile {
		if len(l.paths) == 0 {
			return nil
		}
		return l.copyLocally(ctx, "/", "--no-target-directory", "--", l.path, l.at(l.path))
	}
	dirs := l.dirsToCreate(sources)
	for _, dir := range dirs {
		if err := os.Mkdir(l.at(dir), 0o700); err != nil {
			return fmt.Errorf("%w: %v", errCannotStage, errors.Unwrap(err))
		}
	}
	var names, links []string
	first := map[entry]string{}
	for _, path := range l.paths {
		e := l.now.entries[path].key()
		switch {
		case e.isDir():
		case e.hasLinks && first[e] != "":
			links = append(links, path)
		default:
			first[e] = path
			names = append(names, path[len(l.path)+1:])
		}
	}
	for _, batch := range commandLines(names) {
		if err := l.copyLocally(ctx, l.path, append([]string{"--parents", "--target-directory", l.at(l.path), "--"}, batch...)...); err != nil {
			return err
		}
	}
	for _, path := range links {
		if err := os.Link(l.at(first[l.now.entries[path].key()]), l.at(path)); err != nil {
			return fmt.Errorf("%w: %v", errCannotStage, errors.Unwrap(err))
		}
	}
	for _, dir := range dirs {
		if err := cmp.Or(copyAttributes(dir, l.at(dir)), os.Chtimes(l.at(dir), time.Time{}, time.Unix(0, l.now.entries[dir].mtime))); err != nil {
			return err
		}
	}
	return nil
}

// dirsToCreate returns the changed directories, the directories of the mounts, and all ancestors of these and of
// the changed files.
func (l *localCopy) dirsToCreate(sources []source) []string {
	dirs := map[string]bool{l.path: true}
	add := func(path string) {
		if !l.now.entries[path].isDir() {
			path = filepath.Dir(path)
		}
		for ; !dirs[path]; path = filepath.Dir(path) {
			dirs[path] = true
		}
	}
	for _, path := range l.paths {
		add(path)
	}
	for _, s := range sources {
		if _, exists := l.now.entries[s.path]; exists {
			add(s.path)
		}
	}
	return slices.Sorted(maps.Keys(dirs))
}

// commandLines divides arguments into batches that any Linux accepts.
func commandLines(args []string) (batches [][]string) {
	const maxBytes, pointerBytes = 100 << 10, 9
	size := maxBytes
	for _, arg := range args {
		if size += len(arg) + pointerBytes; size > maxBytes {
			batches = append(batches, nil)
			size = len(arg)
		}
		batches[len(batches)-1] = append(batches[len(batches)-1], arg)
	}
	return batches
}

// writeKept writes the file that volumes.Part.Kept describes.
func (l *localCopy) writeKept() error {
	if len(l.uploads) == 0 {
		return nil
	}
	kept := map[string]bool{}
	for path, e := range l.now.entries {
		_, isCopied := slices.BinarySearch(l.paths, path)
		staysDir := e.isDir() && l.before.entries[path].isDir()
		kept[path] = !l.staysLive(path) && (!isCopied || staysDir)
	}
	for _, path := range slices.AppendSeq(slices.Clone(l.added), maps.Keys(l.before.entries)) {
		if l.staysLive(path) {
			kept[path] = !l.absent[path]
		}
	}
	var list bytes.Buffer
	for _, path := range slices.Sorted(maps.Keys(kept)) {
		if path != l.path && l.staysLive(path) && !kept[filepath.Dir(path)] { // its directory was removed before the pause
			kept[path] = false
		}
		if kept[path] {
			list.WriteString(path + "\x00")
		}
	}
	return durable.WriteFile(l.keptFile(), list.Bytes(), 0o600)
}

func (in *instant) uploadLocal(ctx context.Context, r *repository, l *localCopy, c *volumes.Contents) error {
	if len(l.uploads) > 0 {
		in.addParts(c, l.source, l.uploads[r].Snapshot)
		if len(l.paths) == 0 {
			return nil
		}
		in.reportProgress(r.Repository, "uploading the changes of "+l.Data.String())
	} else {
		in.reportProgress(r.Repository, "copying "+l.Data.String())
	}
	stored, err := r.Backup(ctx, restic.Files{Paths: []string{l.dir}, Reread: true}, "swarmdr")
	if err == nil {
		err = in.checkStagedCount(r, l.dir, stored)
	}
	if err != nil {
		return fmt.Errorf("copy %s: %w", l.Data, err)
	}
	if len(l.uploads) == 0 {
		c.Bytes += stored.Bytes
	}
	return in.addLocal(c, l, stored)
}

// addLocal lets the parts in a root refer to the restic snapshot that has its local copy.
func (in *instant) addLocal(c *volumes.Contents, l *localCopy, stored restic.Snapshot) error {
	for i, s := range in.sources {
		p := &c.Parts[i]
		switch {
		case !l.contains(s.path):
		case l.isWhole(s):
			p.Snapshot = stored.ID
			p.Path = l.at(s.path)
			p.Nested = s.path != l.path
		case !s.isFile:
			p.ChangesSnapshot = stored.ID
			p.Paused = l.at(s.path)
			p.Kept = l.keptFile()
		}
		if _, exists := l.now.entries[s.path]; l.contains(s.path) && !exists && !l.isOutOfScope(s.path) {
			return fmt.Errorf("copy %s: %w", s.Data, ErrAbsent)
		}
	}
	return nil
}

// copyLocally uses GNU cp, which keeps symbolic links, holes and all attributes.
func (l *localCopy) copyLocally(ctx context.Context, dir string, args ...string) error {
	reflink := "--reflink=auto"
	if l.hasReflinks { // no space was counted for a full copy
		reflink = "--reflink=always"
	}
	cmd := exec.CommandContext(ctx, "cp", append([]string{"--archive", "--no-preserve=links", reflink}, args...)...)
	cmd.Dir = dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // Pdeathsig refers to the thread that starts the child
	defer runtime.UnlockOSThread()
	out, err := cmd.CombinedOutput()
	if err == nil || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	// The message names a user's file before the cause, and is stored in the record.
	message, _, _ := strings.Cut(string(out), "\n")
	return fmt.Errorf("%w: cp has failed (%v): %s", errCannotStage, err, strings.TrimSpace(message[strings.LastIndex(message, ":")+1:]))
}
