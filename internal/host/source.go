package host

import (
	"context"
	"errors"
	"log/slog"

	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Source names what to read: a snapshot if Name is set, and otherwise a swarm directory.
type Source struct {
	Dir string // this manager's if empty
	SnapshotRef
}

// SourceDir returns dir, or this manager's swarm directory if dir is empty.
func (h *Host) SourceDir(ctx context.Context, dir string) (string, error) {
	if dir != "" {
		return dir, nil
	}
	return h.SwarmDir(ctx)
}

// OpenSource reads the unlock key and opens the source with it. Close it when done.
func (h *Host) OpenSource(ctx context.Context, s Source) (*swarmdir.Source, error) {
	var err error
	if s.Key, err = h.UnlockKey(ctx); err != nil {
		return nil, err
	}
	return h.OpenSourceWithKey(ctx, s)
}

// OpenSourceWithKey is OpenSource with the key in s.Key.
func (h *Host) OpenSourceWithKey(ctx context.Context, s Source) (*swarmdir.Source, error) {
	if s.Name == "" {
		dir, err := h.SourceDir(ctx, s.Dir)
		if err != nil {
			return nil, err
		}
		return swarmdir.Open(dir, h.KeyOfDir(dir, s.Key))
	}
	opened, err := h.OpenSnapshot(ctx, s.SnapshotRef)
	if err != nil {
		return nil, err
	}
	for _, text := range opened.Warnings() {
		slog.Warn(text)
	}
	return &swarmdir.Source{FS: opened, Key: opened.Key, Extended: opened.Log}, nil
}

// Log is the raft log of an open source.
type Log struct {
	*raftlog.Log
	Source *swarmdir.Source
}

// OpenLog opens the log of a source. To a snapshot it appends the shipped entries up to
// s.At. Close Log.Source when done.
func (h *Host) OpenLog(ctx context.Context, s Source) (*Log, error) {
	s.Shipped = true
	src, err := h.OpenSource(ctx, s)
	if err != nil {
		return nil, err
	}
	log, err := src.Log()
	if err != nil {
		return nil, errors.Join(err, src.Close())
	}
	return &Log{log, src}, nil
}

// WithLog opens the log of a source for the duration of read.
func (h *Host) WithLog(ctx context.Context, s Source, read func(*Log) error) error {
	log, err := h.OpenLog(ctx, s)
	if err != nil {
		return err
	}
	return errors.Join(read(log), log.Source.Close())
}

// StateAt replays the log up to a point in time.
func (l *Log) StateAt(at delta.PointInTime) (*raftlog.State, error) {
	through, err := IndexAt(l.Source, l.Log, at)
	if err != nil {
		return nil, err
	}
	return l.State(raftlog.StateOptions{Through: through})
}

// IndexAt returns the index of a point in time in the log of src, or 0 for the end of the log. It
// warns if it leaves out entries that have no timestamp.
func IndexAt(src *swarmdir.Source, log *raftlog.Log, at delta.PointInTime) (uint64, error) {
	if at.Time.IsZero() {
		return at.Index, nil
	}
	positionAt := (*raftlog.Log).PositionAt
	if opened, ok := src.FS.(*OpenedSnapshot); ok {
		positionAt = opened.PositionAt
	}
	p, err := positionAt(log, at.Time)
	if note := p.Note(); note != "" {
		slog.Warn(note)
	}
	return p.Index, err
}
