package restore

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"

	"github.com/swarmdr/swarmdr/internal/host"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// snapshotSource returns a source that fetches the snapshot on first use.
func (t *Target) snapshotSource(ref host.SnapshotRef) *recovery.SnapshotSource {
	source := &recovery.SnapshotSource{Addrs: t.gather.Addrs}
	source.Open = func(ctx context.Context) (*snapshot.Manifest, recovery.OpenedSnapshot, error) {
		if t.snapshot == nil {
			opened, err := t.fetch(ctx, ref)
			if err != nil {
				return nil, nil, err
			}
			t.snapshot, source.Notes, source.Replayed = opened, append(opened.Choice, opened.Warnings()...), opened.Replayed
		}
		return t.snapshot.Manifest, t.snapshot, nil
	}
	return source
}

// fetch opens the snapshot as a directory that holds the shipped entries too.
func (t *Target) fetch(ctx context.Context, ref host.SnapshotRef) (*host.OpenedSnapshot, error) {
	ref.Latest.Dir, ref.Key, ref.Shipped, ref.Directory = t.gather.Dir, t.gather.Key, true, true
	opened, err := t.host.OpenSnapshot(ctx, ref)
	if err != nil {
		return nil, err
	}
	if !ref.AnySigner {
		err = t.host.CheckOrigin(ctx, opened, ref.Key)
	}
	if err == nil {
		err = opened.Apply()
	}
	if err != nil {
		return nil, errors.Join(err, opened.Close())
	}
	for _, text := range opened.Warnings() {
		slog.Warn(text)
	}
	return opened, nil
}

// snapshotFiles returns nil until the snapshot is open.
func (t *Target) snapshotFiles() fs.FS {
	if t.snapshot == nil {
		return nil
	}
	return t.snapshot
}
