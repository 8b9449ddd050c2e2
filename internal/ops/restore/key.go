package restore

import (
	"context"

	"github.com/swarmdr/swarmdr/internal/host"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// useStoredKey loads the unlock key of the snapshot from the kit's records. A run that is resumed with the token
// needs the key in its journal, whichever snapshot is the latest by now.
func (t *Target) useStoredKey(ctx context.Context, ref host.SnapshotRef, token string) (err error) {
	if ref.Name == "" || !t.host.HasStoredKeys() {
		return nil
	}
	key := t.gather.Key
	if j, failed := recovery.OpenJournal(t.host.Config.StateDir); failed == nil && j.Plan.Token == token && j.Plan.Evidence.Snapshot != nil {
		key, err = journalKey(t.host, j, key)
	} else if t.snapshot != nil {
		key = t.snapshot.Key
	} else if t.snapshot, err = t.fetch(ctx, ref); err == nil {
		key = t.snapshot.Key
	}
	if err != nil {
		return err
	}
	t.host = t.host.WithUnlockKey(key)
	t.gather.Key = key
	t.outage, err = uncheckedOutage(t.host)
	return err
}

// journalKey returns the unlock key of the snapshot that a recovery has begun with: the given key, or
// else the key from the kit's records.
func journalKey(h *host.Host, j *recovery.Journal, given unlock.Key) (unlock.Key, error) {
	e := &j.Plan.Evidence
	if e.Snapshot == nil || !h.HasStoredKeys() {
		return given, nil
	}
	return h.KeyChooser(given)(&snapshot.Manifest{Name: e.Snapshot.Name, Contents: e.Contents})
}
