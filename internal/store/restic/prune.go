package restic

import (
	"context"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// A reader may lack the right to write a lock. So a prune can move the data to other packs after restic has loaded the index.
// A prune also deletes the index files that name the old packs, whereas a backup only adds index files.

const maxReads = 4

var (
	errPruned  = errors.New("the repository was pruned during the read")
	errDiffers = errors.New("the output of restic differs from its output before the prune")
)

// despitePrune repeats the read of a snapshot that fails after an index file has been deleted. read must use the repository that
// it is given.
func (r *Repository) despitePrune(ctx context.Context, id string, read func(context.Context, *Repository) error) (err error) {
	if r.ExcludesPrune {
		return read(ctx, r)
	}
	if r.index == nil {
		if r.index, err = r.listIndex(ctx); err != nil && !errors.Is(err, os.ErrNotExist) { // restic explains that
			return err
		}
	}
	for reads := 1; ; reads++ {
		err := r.readUntilPruned(ctx, id, read)
		if err == nil || ctx.Err() != nil || errors.Is(err, mounts.ErrBlocked) || reads == maxReads {
			return err
		}
		index, wasPruned := r.checkIndex(ctx)
		if !wasPruned {
			return err
		}
		r.index = index
		if r.Retrying != nil {
			r.Retrying(errPruned.Error())
		}
	}
}

// readUntilPruned checks the index whenever restic repeats a request. Before 0.17, restic asks for each missing pack for a minute.
func (r *Repository) readUntilPruned(ctx context.Context, id string, read func(context.Context, *Repository) error) error {
	var checks sync.WaitGroup
	defer checks.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var checking sync.Mutex
	watched := *r
	watched.ExcludesPrune = true // a read within this one is repeated with it
	watched.Retrying = func(message string) {
		if r.Retrying != nil {
			r.Retrying(message)
		}
		if !checking.TryLock() {
			return
		}
		checks.Go(func() {
			defer checking.Unlock()
			if _, wasPruned := r.checkIndex(ctx); wasPruned && r.canRepeat(ctx, id) {
				stop(errPruned)
			}
		})
	}
	return read(ctx, &watched)
}

// canRepeat is false for a snapshot that has expired meanwhile. Only the running restic can still finish its read.
func (r *Repository) canRepeat(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	reader := *r
	reader.Admit = nil // the read may have the last slot
	reader.CacheDir = ""
	return reader.run(ctx, call{args: []string{"cat", "--no-lock", "--quiet", "snapshot", id}, out: io.Discard}) == nil
}

// checkIndex lists the index files, and reports whether one of r.index is gone. A listing that fails is no evidence.
func (r *Repository) checkIndex(ctx context.Context) (index []string, wasPruned bool) {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	lister := *r
	lister.Admit = nil // the read may have the last slot
	index, err := lister.listIndex(ctx)
	return index, err == nil && slices.ContainsFunc(r.index, func(id string) bool { return !slices.Contains(index, id) })
}

// listIndex reads a directory itself, which saves a run of restic.
func (r *Repository) listIndex(ctx context.Context) ([]string, error) {
	if strings.HasPrefix(r.Backend.URL, "s3:") {
		var out strings.Builder
		err := r.run(ctx, call{args: []string{"list", "--no-lock", "--quiet", "index"}, out: &out})
		return strings.Fields(out.String()), err
	}
	dir := filepath.Join(r.String(), "index")
	entries, err := mounts.Call(ctx, mounts.Read().Of(r.String()), mounts.Timeout, func(context.Context) ([]os.DirEntry, error) {
		return os.ReadDir(dir)
	})
	var ids []string
	for _, e := range entries {
		if isFullID(e.Name()) {
			ids = append(ids, e.Name())
		}
	}
	return ids, err
}

// stream runs a call that takes no lock, and whose output depends only on a snapshot. c.out gets each byte once.
func (r *Repository) stream(ctx context.Context, id string, c call) error {
	out := &resumer{out: c.out}
	c.out = out
	return r.despitePrune(ctx, id, func(ctx context.Context, r *Repository) error {
		out.seen = prefix{}
		err := r.run(ctx, c)
		isComparable := err == nil || out.seen.length == out.delivered.length
		if isComparable && out.seen != out.delivered {
			return errDiffers
		}
		return err
	})
}

// prefix identifies the start of a stream.
type prefix struct {
	length int64
	sum    uint32
}

func (p *prefix) add(data []byte) {
	p.length += int64(len(data))
	p.sum = crc32.Update(p.sum, crc32.IEEETable, data)
}

// resumer discards the part of a repeated stream that out has already.
type resumer struct {
	out             io.Writer
	seen, delivered prefix
}

func (w *resumer) Write(p []byte) (int, error) {
	old := int(min(int64(len(p)), w.delivered.length-w.seen.length))
	w.seen.add(p[:old])
	if old == len(p) {
		return old, nil
	}
	if w.seen != w.delivered {
		return old, errDiffers
	}
	n, err := w.out.Write(p[old:])
	w.delivered.add(p[old : old+n])
	w.seen = w.delivered
	return old + n, err
}
