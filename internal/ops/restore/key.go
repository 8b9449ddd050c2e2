package restore

import (
	"context"

	"github.com/swarmdr/swarmdr/internal/host"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// useStoredKey takes the unlock key of the snapshot from the kit's records. A run that is resumed
// with the token needs the key in its journal, whichever snapshot is the latest by now.
func (t *Target) useStoredKey(ctx context.Context, ref host.SnapshotRef, token string) (err error) {
	if ref.Name == "" || !t.host.HasStoredKeys() {
		return nil
	}
	key := t.gather.Key
	if j, failed := recovery.OpenJournal(t.host.Config.StateDir); failed == nil && j.Plan.Token == token && j.Plan.Evidence.Snapshot != nil {
		key, err = t.host.KeyChooser(key)(&snapshot.Manifest{Name: j.Plan.Evidence.Snapshot.Name, Contents: j.Plan.Evidence.Contents})
	} else if t.snapshot, err = t.fetch(ctx, ref); err == nil {
		key = t.snapshot.Key
	}
	if err != nil {
		return err
	}
	t.host, t.gather.Key = t.host.WithUnlockKey(key), key
	t.outage, err = uncheckedOutage(t.host)
	return err
}
