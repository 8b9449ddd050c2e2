package node

import (
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

// newHashedRepository returns a repository in memory with this many snapshots, as many packs, an index file and a key.
func newHashedRepository(t *testing.T, snapshots int) (r *repository, names []string) {
	r = &repository{Repository: &restic.Repository{Path: "r"}, store: snapshottest.NewMem()}
	for dir, count := range map[string]int{snapshotDir: snapshots, packDir: snapshots, indexDir: 1, keyDir: 1} {
		for i := range count {
			hash := fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, dir, i)))
			name := r.Path + dir + hash
			if dir == packDir {
				name = r.Path + dir + hash[:2] + "/" + hash
			}
			require.NoError(t, r.store.Put(t.Context(), name, func(io.Writer) error { return nil }))
			names = append(names, name)
		}
	}
	return r, names
}

// TestSamplesReadEachObjectOncePerPeriod simulates the clock, with irregular runs.
func TestSamplesReadEachObjectOncePerPeriod(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, snapshots := range []int{5, 55, 600} {
		for _, period := range []time.Duration{time.Hour, 3 * 24 * time.Hour, 30 * 24 * time.Hour, 180 * 24 * time.Hour} {
			r, all := newHashedRepository(t, snapshots)
			begin := time.Unix(1_800_000_000+random.Int64N(1e8), 0)
			end := begin.Add(period)
			reads := map[string]int{}
			for last := (sample{At: begin}); last.At.Before(end); {
				now := last.At.Add(min(time.Duration(random.Int64N(int64(period/5))), end.Sub(last.At)))
				names, err := r.dueObjects(t.Context(), dueHashes(last.At, now, period))
				require.NoError(t, err)
				for _, name := range names {
					reads[name]++
				}
				last.At = now
			}
			if most := slices.Max(slices.Collect(maps.Values(reads))); len(reads) != len(all) || most != 1 {
				t.Errorf("in %v, %d of %d objects were read, up to %d times", period, len(reads), len(all), most)
			}
		}
	}
}

func TestSampleAfterChangeOfClock(t *testing.T) {
	const period = 30 * 24 * time.Hour
	r, all := newHashedRepository(t, 200)
	now := time.Now()
	for from, want := range map[time.Time]int{
		{}:                   len(all),
		now.Add(-period):     len(all),
		now.Add(-3 * period): len(all),
		now:                  0,
		now.Add(period / 2):  0,
	} {
		names, err := r.dueObjects(t.Context(), dueHashes(from, now, period))
		require.NoError(t, err)
		if len(names) != want {
			t.Errorf("since %v, %d objects are due, want %d", from, len(names), want)
		}
	}
}

func TestTinyPeriodReadsEverything(t *testing.T) {
	r, all := newHashedRepository(t, 200)
	now := time.Now()
	names, err := r.dueObjects(t.Context(), dueHashes(now.Add(-time.Second), now, time.Nanosecond))
	if err != nil || len(names) != len(all) {
		t.Errorf("%d of %d objects are due: %v", len(names), len(all), err)
	}
}
