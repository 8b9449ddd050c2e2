package snapshot_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func newUnlockKey(t *testing.T) unlock.Key {
	t.Helper()
	key, err := unlock.GenerateKey()
	require.NoError(t, err)
	return key
}

// rotate encrypts the node key in the directory with another unlock key, as dockerd does some time
// after the swarm has published that key.
func (r *rig) rotate(t *testing.T, from, to unlock.Key) {
	t.Helper()
	path := filepath.Join(r.Dir, keyFile)
	old, err := os.ReadFile(path)
	require.NoError(t, err)
	k, err := unlock.OpenNodeKey(old, from)
	require.NoError(t, err)
	locked, err := k.Lock(to, k.KEKVersion()+1)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, locked, 0o600))
}

// The unlock key is rotated between reading the key and copying the directory.
func TestBackupReadsTheKeyAgain(t *testing.T) {
	cases := map[string]struct {
		mode snapshot.Mode
		step string // rotate when this step begins, "" for before the backup
	}{
		"before": {snapshot.Hot, ""},
		"hot":    {snapshot.Hot, "copy "},
		"cold":   {snapshot.Cold, "stop "},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, fixture.Autolock, c.mode)
			first, second := r.Key, newUnlockKey(t)
			r.Key, r.ReadKey = first, func(context.Context) (unlock.Key, error) { return second, nil }
			copies, rotated := 0, false
			turn := func(step string) {
				if strings.HasPrefix(step, "copy "+r.Dir) {
					copies++
				}
				if !rotated && strings.HasPrefix(step, c.step) {
					r.rotate(t, first, second)
					rotated = true
				}
			}
			r.Progress = turn
			if c.step == "" {
				turn("")
			}
			m, err := snapshot.Backup(t.Context(), r.BackupOptions)
			if err != nil || copies != 1 || m.Contents.KeyFingerprint != second.Fingerprint() {
				t.Fatalf("%d copies, %v, %v", copies, m, err)
			}
			r.Key = second
			r.wantRestorable(t, m)
		})
	}
}

// The swarm publishes the new key some time before the node key is locked with
// it.
func TestBackupWaitsForTheNewKey(t *testing.T) {
	for _, mode := range []snapshot.Mode{snapshot.Hot, snapshot.Cold} {
		t.Run(string(mode), func(t *testing.T) {
			r := newRig(t, fixture.Autolock, mode)
			first, second, reads := r.Key, newUnlockKey(t), 0
			r.Key, r.ReadKey = second, func(context.Context) (unlock.Key, error) {
				reads++
				if reads == 3 {
					r.rotate(t, first, second)
				}
				return second, nil
			}
			m, err := snapshot.Backup(t.Context(), r.BackupOptions)
			if err != nil || reads != 3 || m.Contents.KeyFingerprint != second.Fingerprint() {
				t.Fatalf("%d reads, %v, %v", reads, m, err)
			}
		})
	}
}

// The key is rotated twice during a hot copy, so none of the keys read decrypts the copy. These
// retries do not count towards the limit for damaged copies.
func TestBackupHotRetriesAfterKeyRotation(t *testing.T) {
	const spoiled = 2 * snapshot.MaxHotAttempts
	r := newRig(t, fixture.Autolock, snapshot.Hot)
	onDisk, published, copies := r.Key, r.Key, 0
	lockWith := func(key unlock.Key) {
		r.rotate(t, onDisk, key)
		onDisk = key
	}
	r.ReadKey = func(context.Context) (unlock.Key, error) { return published, nil }
	r.Progress = func(step string) {
		switch {
		case strings.HasPrefix(step, "copy "):
			copies++
			if copies <= spoiled {
				lockWith(newUnlockKey(t))
				published = newUnlockKey(t)
			}
		case strings.HasPrefix(step, "try again"):
			lockWith(published)
		}
	}
	synctest.Test(t, func(t *testing.T) { // the waits between the copies take no time
		m, err := snapshot.Backup(t.Context(), r.BackupOptions)
		if err != nil || copies != spoiled+1 || m.Contents.KeyFingerprint != published.Fingerprint() {
			t.Fatalf("%d copies, %v, %v", copies, m, err)
		}
	})
}

func TestBackupGivesUpOnAWrongKey(t *testing.T) {
	for _, mode := range []snapshot.Mode{snapshot.Hot, snapshot.Cold} {
		t.Run(string(mode), func(t *testing.T) {
			r := newRig(t, fixture.Autolock, mode)
			r.Key = newUnlockKey(t)
			reads := 0
			r.ReadKey = func(context.Context) (unlock.Key, error) { reads++; return r.Key, nil }
			synctest.Test(t, func(t *testing.T) { // the waits take no time
				_, err := snapshot.Backup(t.Context(), r.BackupOptions)
				if !errors.Is(err, unlock.ErrWrongKey) || reads < 5 {
					t.Errorf("after %d reads: %v", reads, err)
				}
			})
			r.wantCalls(t, "ready")
			r.wantNothing(t)
		})
	}
}

func TestBackupKeyCannotBeReadAgain(t *testing.T) {
	r := newRig(t, fixture.Autolock, snapshot.Hot)
	r.Key = newUnlockKey(t)
	r.ReadKey = func(context.Context) (unlock.Key, error) { return unlock.Key{}, errFault }
	r.fails(t, errFault)
}

func TestBackupCanceledWhileItWaitsForTheKey(t *testing.T) {
	r := newRig(t, fixture.Autolock, snapshot.Hot)
	r.Key = newUnlockKey(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r.ReadKey = func(context.Context) (unlock.Key, error) { cancel(); return r.Key, nil }
	if _, err := snapshot.Backup(ctx, r.BackupOptions); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	r.wantNothing(t)
}
