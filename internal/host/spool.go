package host

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// SpoolDir returns the directory that keeps snapshots and deltas until every store has them.
func (h *Host) SpoolDir() string {
	return cmp.Or(h.Config.Spool.Dir, filepath.Join(h.Config.StateDir, "spool"))
}

// Spool returns the spool of backups to the given stores. It returns nil if spool.max is
// zero, or if every store is a directory.
func (h *Host) Spool(stores []snapshot.Store) *file.Store {
	remote := func(s snapshot.Store) bool { _, local := s.(*file.Store); return !local }
	if h.Config.Spool.Max <= 0 || !slices.ContainsFunc(stores, remote) {
		return nil
	}
	return file.New(h.SpoolDir())
}
