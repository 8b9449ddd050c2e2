package snapshot_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// The copy may catch a log in the middle of a write. The next copy succeeds.
func TestBackupHotRetriesDamage(t *testing.T) {
	r := newRig(t, fixture.Autolock, snapshot.Hot)
	copies := 0
	r.Progress = func(step string) {
		if strings.HasPrefix(step, "copy ") {
			copies++
			if copies <= 2 { // the second flip undoes the first
				flip(t, segment(t, r.Dir), 4000)
			}
		}
	}
	m, err := snapshot.Backup(t.Context(), r.BackupOptions)
	if err != nil || copies != 2 {
		t.Fatalf("%d copies, %v", copies, err)
	}
	r.wantRestorable(t, m)
}

// The copy may catch the certificate before its key. Both are renewed when
// autolock is switched on.
func TestBackupHotRetriesAMixture(t *testing.T) {
	r := newRig(t, fixture.Autolock, snapshot.Hot)
	own := filepath.Join(r.Dir, "certificates/swarm-node.crt")
	right, err := os.ReadFile(own)
	require.NoError(t, err)
	other, err := os.ReadFile(filepath.Join(fixture.Copy(t, fixture.Plain).Dir, "certificates/swarm-node.crt"))
	require.NoError(t, err)
	copies := 0
	r.Progress = func(step string) {
		if strings.HasPrefix(step, "copy ") {
			err = errors.Join(err, os.WriteFile(own, [][]byte{other, right}[copies], 0o600))
			copies++
		}
	}
	m, failed := snapshot.Backup(t.Context(), r.BackupOptions)
	if failed != nil || err != nil || copies != 2 {
		t.Fatalf("%d copies, %v, %v", copies, failed, err)
	}
	r.wantRestorable(t, m)
}

// changing replaces a file each time Stage checks its context, a given number of
// times.
type changing struct {
	context.Context
	dir   string
	left  *int
	stage *int
}

func (c changing) Err() error {
	if *c.left > 0 {
		*c.left--
		*c.stage++
		path := filepath.Join(c.dir, fmt.Sprintf("certificates/.new-%d", *c.stage))
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			return err
		}
	}
	return c.Context.Err()
}

func TestBackupHotRetriesChanges(t *testing.T) {
	r := newRig(t, fixture.Autolock, snapshot.Hot)
	left, n, copies := 1, 0, 0
	r.Progress = func(step string) {
		if strings.HasPrefix(step, "copy ") {
			copies++
		}
	}
	m, err := snapshot.Backup(changing{t.Context(), r.Dir, &left, &n}, r.BackupOptions)
	if err != nil || copies != 2 {
		t.Fatalf("%d copies, %v", copies, err)
	}
	r.wantRestorable(t, m)
}

// Copies that a busy swarm invalidated do not use up the retries for partial writes.
func TestBackupHotOutlastsChanges(t *testing.T) {
	const spoiled = 3 * snapshot.MaxHotAttempts
	r := newRig(t, fixture.Autolock, snapshot.Hot)
	left, n, copies := 0, 0, 0
	r.Progress = func(step string) {
		if !strings.HasPrefix(step, "copy ") {
			return
		}
		copies++
		if copies <= spoiled {
			left = 1
		} else { // damaged, then intact again
			flip(t, segment(t, r.Dir), 4000)
		}
	}
	synctest.Test(t, func(t *testing.T) { // the waits between the copies take no time
		m, err := snapshot.Backup(changing{t.Context(), r.Dir, &left, &n}, r.BackupOptions)
		if err != nil || copies != spoiled+2 {
			t.Fatalf("%d copies, %v", copies, err)
		}
		r.wantRestorable(t, m)
	})
}

func TestBackupHotGivesUpOnChanges(t *testing.T) {
	r := newRig(t, fixture.Autolock, snapshot.Hot)
	left, n := 0, 0
	r.Progress = func(step string) {
		if strings.HasPrefix(step, "copy ") {
			left = 1
			time.Sleep(5 * time.Second)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		_, err := snapshot.Backup(changing{t.Context(), r.Dir, &left, &n}, r.BackupOptions)
		if took := time.Since(begin); !errors.Is(err, snapshot.ErrChanged) || took.Truncate(time.Minute) != 2*time.Minute {
			t.Errorf("got %v after %v", err, took)
		}
	})
	r.wantNothing(t)
}

func TestBackupHotGivesUpOnDamage(t *testing.T) {
	r := newRig(t, fixture.Autolock, snapshot.Hot)
	flip(t, segment(t, r.Dir), 4000)
	copies := 0
	r.Progress = func(step string) {
		if strings.HasPrefix(step, "copy ") {
			copies++
		}
	}
	synctest.Test(t, func(t *testing.T) {
		_, err := snapshot.Backup(t.Context(), r.BackupOptions)
		if damage := (*raftlog.DamageError)(nil); !errors.As(err, &damage) || copies != snapshot.MaxHotAttempts {
			t.Errorf("%d copies, %v", copies, err)
		}
	})
	r.wantNothing(t)
}

func TestBackupHotDoesNotRetryAWrongKey(t *testing.T) {
	r := newRig(t, fixture.Autolock, snapshot.Hot)
	copies := 0
	r.Progress = func(step string) {
		if strings.HasPrefix(step, "copy ") {
			copies++
			otherKey(r)
		}
	}
	r.fails(t, unlock.ErrCannotDecrypt)
	if copies != 1 {
		t.Errorf("%d copies", copies)
	}
}
