package standing

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestOnlyAWriteBarrierShowsAQuorum(t *testing.T) {
	created := time.Now()
	earlier := &snapshot.Committed{Written: created.Add(-time.Hour)}
	for name, c := range map[string]struct {
		m    snapshot.Manifest
		want time.Time
	}{
		"hot":                   {snapshot.Manifest{Mode: snapshot.Hot, Committed: earlier}, created},
		"hot, without a leader": {snapshot.Manifest{Mode: snapshot.Hot, Unmarked: true, Committed: earlier}, earlier.Written},
		"cold":                  {snapshot.Manifest{Mode: snapshot.Cold, Committed: earlier}, earlier.Written},
		"cold, without a time":  {snapshot.Manifest{Mode: snapshot.Cold}, time.Time{}},
	} {
		c.m.Created = created
		if got := commitOf(&c.m).Written; !got.Equal(c.want) {
			t.Errorf("%s: written at %v, want %v", name, got, c.want)
		}
	}
}

func TestShippedEntryCountsOnceItIsCommitted(t *testing.T) {
	w := deltatest.New(t, t.TempDir())
	sealer, err := delta.NewSealer("c", "m1", w.Recipients, w.Signer)
	require.NoError(t, err)
	entry := func(index uint64) delta.Entry {
		return delta.Entry{Index: index, Term: 1, Time: time.Date(2026, 1, 1, int(index), 0, 0, 0, time.UTC)}
	}
	ship := func(index, committed uint64) {
		w.Put(sealer, delta.Batch{Prev: delta.PointOf(entry(index - 1)), Entries: []delta.Entry{entry(index)}, Committed: delta.PointOf(entry(committed))})
	}
	base := &snapshot.Manifest{Name: "c/m1/20260101T000000.000Z"}
	ship(2, 1)
	if got, err := shippedCommits(t.Context(), w.Store, base, nil); err != nil || len(got) > 0 {
		t.Errorf("an uncommitted entry gives %+v, %v", got, err)
	}
	ship(3, 2)
	if got, err := shippedCommits(t.Context(), w.Store, base, nil); err != nil || len(got) != 1 || !got[0].Written.Equal(entry(2).Time) {
		t.Errorf("got %+v, %v, want the time of entry 2", got, err)
	}
}
