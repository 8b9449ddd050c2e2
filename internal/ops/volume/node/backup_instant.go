package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// instant copies all mounts of a request as they were at one time. It uploads them live, and pauses their writers
// only to copy locally what has changed meanwhile. The pause so depends on the number of files and on the changed bytes.
type instant struct {
	*backup
	roots []*liveCopy
	begin time.Time
	// maxPause is the limit of the request. Timeout is the limit of the next pause.
	maxPause time.Duration
	// unlockSQLite is nil until lockSQLite has run.
	unlockSQLite func()
}

func (b *backup) copyInstant(ctx context.Context) (err error) {
	in := &instant{backup: b, begin: time.Now(), maxPause: b.Timeout}
	for _, root := range outermost(b.sources) {
		in.roots = append(in.roots, &liveCopy{source: root})
	}
	defer func() { err = cmp.Or(err, in.finish()) }()
	hasWriter, err := b.hasWriter(ctx)
	if err != nil {
		return err
	}
	if hasWriter {
		err = in.copyInUse(ctx)
	} else {
		err = in.copyIdle(ctx)
	}
	if errors.Is(err, errWriterStarted) && in.hasDatabase() { // a retry is better than a torn file
		return err
	}
	if b.MayStayLive && (doesNotFit(err) || errors.Is(err, errWriterStarted)) {
		return in.stayLive(ctx, err)
	}
	return err
}

// finish keeps the uploads for the next backup, and abandons them if this one has no use for them.
func (in *instant) finish() (failed error) {
	for _, c := range in.roots {
		failed = errors.Join(failed, in.remember(c))
		for r, u := range c.uploads {
			isUsed := func(one Copy) bool { return one.Location == r.location() && slices.Contains(one.SnapshotIDs(), u.ID) }
			if !slices.ContainsFunc(in.copies, isUsed) {
				in.abandon(r, u.ID)
			}
		}
	}
	return failed
}

func (in *instant) listAll() (err error) {
	for _, c := range in.roots {
		if c.before, err = c.list(); err != nil {
			return err
		}
		c.after = c.before
	}
	return nil
}

// uploadAll lists all roots before the first upload, and again after the last, so that the listings enclose one instant.
func (in *instant) uploadAll(ctx context.Context, skip func(*liveCopy) bool) (err error) {
	if err := in.listAll(); err != nil {
		return err
	}
	return in.uploadListed(ctx, skip)
}

func (in *instant) uploadListed(ctx context.Context, skip func(*liveCopy) bool) (err error) {
	uploaded := slices.DeleteFunc(slices.Clone(in.roots), skip)
	for _, c := range uploaded {
		if err := in.uploadLive(ctx, c); err != nil {
			return err
		}
	}
	for _, c := range uploaded[:max(len(uploaded)-1, 0)] {
		if c.after, err = c.list(); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

func skipNone(*liveCopy) bool { return false }

func (c *liveCopy) isDoubtful() bool { return c.before.entries[c.path].doubtful }

// copyIdle copies mounts that no container can write to, which normally needs no pause. Only a process on the host
// can change them.
func (in *instant) copyIdle(ctx context.Context) error {
	if err := in.listAll(); err != nil {
		return err
	}
	isDoubtful := in.hasDoubtful()
	in.rereads = isDoubtful && !in.MayStayLive
	if err := in.uploadListed(ctx, skipNone); err != nil {
		return err
	}
	if isDoubtful { // the times cannot show what a new writer has done
		if err := in.checkNoWriter(ctx, in.sources); err != nil && !in.MayStayLive {
			return err
		}
	}
	switch {
	case in.isUnchanged(true):
		return in.recordUploads(volumes.Contents{Instant: in.rereads || !isDoubtful}, time.Time{})
	case in.MayStayLive && in.checkNoWriter(ctx, in.sources) == nil:
		return in.stayLive(ctx, errors.New("they have changed, although no container could write to them"))
	}
	return in.pause(ctx)
}

func (in *instant) copyInUse(ctx context.Context) error {
	if err := in.listAll(); err != nil {
		return err
	}
	// What a file system cannot show to be unchanged must be copied during the pause anyway.
	skip := (*liveCopy).isDoubtful
	doubtful := slices.DeleteFunc(slices.Clone(in.roots), func(c *liveCopy) bool { return !skip(c) })
	if in.Automatic && !in.earlierTimeout().allows(estimate(doubtful), in.limit()) {
		skip = skipNone
	}
	if err := in.uploadListed(ctx, skip); err != nil || len(in.repositories) == 0 {
		return err
	}
	if in.isUnchanged(false) {
		return in.recordUploads(volumes.Contents{Instant: true}, time.Time{})
	}
	return in.pause(ctx)
}

func (in *instant) hasDoubtful() bool {
	for _, c := range in.roots {
		for _, e := range c.after.entries {
			if e.doubtful {
				return true
			}
		}
	}
	return false
}

// isUnchanged reports whether the uploads need no pause. trustsTimes ignores that a file system may hide a change.
func (in *instant) isUnchanged(trustsTimes bool) bool {
	return !slices.ContainsFunc(in.roots, func(c *liveCopy) bool {
		if trustsTimes && c.before.isSame(c.after) {
			return false
		}
		found := c.changesOf(c.after)
		isTolerated := in.MayStayLive && len(c.uploads) > 0 && c.onlyLogs(found)
		return len(found.paths) > 0 && !isTolerated
	})
}

func (in *instant) tooMuch() error {
	var files, changed int
	var bytes int64
	for _, c := range in.roots {
		found := c.changesOf(c.after)
		files += len(c.after.entries)
		changed += len(found.paths)
		bytes += found.bytes
	}
	text := fmt.Sprintf("%d of its %d files and directories, with %s, would have to be copied within a pause of %s", changed, files, units.Size(bytes), units.DescribeDuration(in.Timeout))
	return remoteError{text, ErrPauseTooLong}
}

// pause completes the uploads with the state of the files during a pause.
func (in *instant) pause(ctx context.Context) error {
	if in.Automatic {
		return in.pauseWithFallbacks(ctx)
	}
	err := in.pauseForLocalCopy(ctx)
	if errors.Is(err, errCannotStage) {
		return in.pauseForUpload(ctx, err)
	}
	return err
}

// pauseForUpload first uploads the live data, so that the pause covers reading, but little uploading.
func (in *instant) pauseForUpload(ctx context.Context, cause error) error {
	if err := in.uploadListed(ctx, func(c *liveCopy) bool { return len(c.uploads) > 0 }); err != nil {
		return err
	}
	in.rereads = in.hasDoubtful()
	repositories := in.repositories
	failed := in.failed
	err := in.inTurn(ctx, func() error {
		return in.whilePaused(ctx, in.sources, func(ctx context.Context) error { return in.uploadAll(ctx, skipNone) })
	})
	if in.MayStayLive && errors.Is(err, ErrPauseTooLong) { // the timeout has made the stores fail, and has left no live copy
		in.repositories = repositories
		in.failed = failed
		if err := in.uploadAll(ctx, skipNone); err != nil {
			return err
		}
	}
	if err != nil {
		return err
	}
	in.warnings = []string{fmt.Sprintf("The tasks stayed paused during the upload, because %v.", cause)}
	return in.recordUploads(volumes.Contents{Instant: true}, time.Time{})
}

// stayLive makes the live copies the backup.
func (in *instant) stayLive(ctx context.Context, cause error) error {
	if err := in.uploadListed(ctx, func(c *liveCopy) bool { return len(c.uploads) > 0 }); err != nil {
		return err
	}
	in.setScope(nothingFits)
	return in.recordUploads(volumes.Contents{NotInstant: cause.Error()}, in.begin)
}

// recordUploads sets the copies. Of the template, it uses Instant and NotInstant.
// If live is not zero, it is when a live copy began.
func (in *instant) recordUploads(template volumes.Contents, live time.Time) error {
	in.toEachStore(context.Background(), func(_ context.Context, r *repository, contents *volumes.Contents) error {
		in.describe(contents, template)
		for _, c := range in.roots {
			in.addParts(contents, c.source, c.uploads[r].Snapshot)
		}
		return nil
	})
	for _, c := range in.roots {
		in.sources[slices.IndexFunc(in.sources, func(s source) bool { return s.path == c.path })].listed = &c.after
	}
	return in.measure(live)
}

// describe copies Instant and NotInstant from the template, and marks the parts in which a busy file has stayed live.
func (in *instant) describe(contents *volumes.Contents, template volumes.Contents) {
	contents.Instant = template.Instant
	contents.NotInstant = template.NotInstant
	for i, s := range in.sources {
		c := in.roots[rootOf(outermost(in.sources), s)]
		contents.Parts[i].LiveDatabase = !template.Instant && c.fallback >= recognizedDatabases && slices.ContainsFunc(c.busy, s.contains)
	}
}
