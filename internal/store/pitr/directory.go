package pitr

import (
	"context"
	"errors"
	"log/slog"
)

// OpenDirectory opens a target as a swarm directory. The caller must check for a gap or fork in the history.
func (r *Reader) OpenDirectory(ctx context.Context, t Target) (*Opened, error) {
	t.Directory = true
	opened, err := r.Open(ctx, t)
	if err != nil {
		return nil, err
	}
	if err := opened.Apply(); err != nil {
		return nil, errors.Join(err, opened.Close())
	}
	for _, note := range opened.Notes {
		slog.Warn(note)
	}
	return opened, nil
}
