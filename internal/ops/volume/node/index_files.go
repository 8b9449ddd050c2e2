package node

import (
	"context"
	"os"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// Each backup that stores something adds an index file to the repository, and each later run of restic lists them all.
// Without a merge, the downloads would grow with the square of the backups since the last prune.

// fewIndexFiles is the number below which a merge saves less than its own run of restic costs.
const fewIndexFiles = 32

// indexCounter returns the path of a file that has one byte for each index file since the last merge or prune.
// Concurrent requests can append to it without a lock.
func (w *worker) indexCounter(r *repository) string {
	return statePath(w.Host, "volume-index-files-"+r.noteID())
}

// countIndexFile ignores errors, because a count that is too low only delays the merge.
func (w *worker) countIndexFile(r *repository) {
	f, err := os.OpenFile(w.indexCounter(r), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err == nil {
		_, _ = f.WriteString(".")
		f.Close()
	}
}

// isMergeDue reports whether the listings of the new index files have cost as much as a merge, which lists all packs.
func (w *worker) isMergeDue(r *repository) bool {
	counter, err := os.Stat(w.indexCounter(r))
	if err != nil {
		return false
	}
	files := int(counter.Size())
	listed := files * files / 2
	return files >= fewIndexFiles && listed >= w.lastSample(r).Packs
}

// mergeIndexIfDue does nothing while another request uses a repository. A failure keeps no backup from working, so it is
// only reported, and the next attempt waits for as many new files.
func (w *worker) mergeIndexIfDue(ctx context.Context, r *repository) {
	if !w.isMergeDue(r) {
		return
	}
	lock, err := tryLock(statePath(w.Host, repositoryLock), durable.LockFile)
	if err != nil {
		return
	}
	defer lock.Close()
	w.step("merging the index files in %s", r.store.URL())
	if err = durable.Remove(w.indexCounter(r)); err == nil {
		err = r.MergeIndex(ctx)
	}
	if err != nil {
		w.step("warning: the index files in %s are not merged: %v", r.store.URL(), err)
		return
	}
	w.acceptRewrite(ctx, r, indexDir)
}
