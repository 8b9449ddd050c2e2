package s3_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// The connection fails permanently at each request of a backup, into a bucket that locks new objects.
// Afterwards the store lists nothing or a whole snapshot, and the next backup succeeds.
func TestBackupCutInEveryPhase(t *testing.T) {
	server := s3test.MinIO(t)
	through, proxy := proxied(t, server)
	o := server.Options(server.LockBucket(t))
	o.Region, o.LockMode, o.LockFor, o.Retries = "us-east-1", "governance", time.Hour, 1
	far := o
	far.Endpoint = through.Endpoint
	direct := s3test.Open(t, o)
	b := backupOptions(t, s3test.Open(t, far))
	require.NoError(t, b.Store.Ready(t.Context())) // only the first one probes
	proxy.with(nil)
	takeBackup(t, b)
	phases, stored := proxy.requests(), 1
	for phase := range phases {
		for where, cut := range cuts {
			t.Run(fmt.Sprintf("%02d %s %s", phase+1, phases[phase], where), func(t *testing.T) {
				proxy.cutFrom(phase+1, cut)
				_, err := snapshot.Backup(t.Context(), b)
				proxy.with(nil)
				more := wantWhole(t, direct, stored)
				if more > 1 || err == nil && more == 0 {
					t.Errorf("a backup that ended with %v has stored %d snapshots", err, more)
				}
				takeBackup(t, b)
				stored += more + 1
			})
		}
	}
}

func takeBackup(t *testing.T, b snapshot.BackupOptions) {
	t.Helper()
	if _, err := snapshot.Backup(t.Context(), b); err != nil {
		t.Fatal(err)
	}
}

// wantWhole checks that all listed snapshots but the oldest ones are complete,
// and returns their number.
func wantWhole(t *testing.T, s *s3.Store, oldest int) int {
	t.Helper()
	names, err := snapshot.List(t.Context(), s, "")
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(names)
	for _, l := range snapshot.LoadAll(t.Context(), s, names[oldest:], nil) {
		if l.Err != nil {
			t.Fatal(l.Err)
		}
		if err := snapshot.Check(t.Context(), s, l.Manifest); err != nil {
			t.Error(err)
		}
	}
	return len(names) - oldest
}
