package node

import (
	"maps"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

func newRestoreWorkers(t *testing.T) (first, second *restorer) {
	cfg := config.Default()
	cfg.StateDir = t.TempDir()
	n := Node{Host: host.New(cfg, host.Options{})}
	first, second = &restorer{worker: &worker{Node: n}}, &restorer{worker: &worker{Node: n}}
	t.Cleanup(func() {
		for _, lock := range append(first.locks, second.locks...) {
			lock.Close()
		}
	})
	isReserved, err := first.tryReserve(t.Context(), []reserved{{"/srv/media", 1, 60, 100}})
	if !isReserved {
		t.Fatalf("the only restore must wait: %v", err)
	}
	return first, second
}

func TestReservations(t *testing.T) {
	for needed, mayRunBeside := range map[reserved]bool{
		{"/srv/db", 1, 40, 100}:       true,
		{"/srv/db", 1, 41, 100}:       false,
		{"/mnt/db", 2, 90, 100}:       true,
		{"/srv", 1, 1, 100}:           false,
		{"/srv/media/new", 2, 1, 100}: false,
	} {
		first, second := newRestoreWorkers(t)
		isReserved, err := second.tryReserve(t.Context(), []reserved{needed})
		if err != nil || isReserved != mayRunBeside || (isReserved && second.slot == first.slot) {
			t.Errorf("%v: reserved is %t, in slot %d: %v", needed, isReserved, second.slot, err)
		}
		first.locks[0].Close() // as after a kill
		if !isReserved {
			require.NoError(t, await.Done(t.Context(), func() (bool, error) { return second.tryReserve(t.Context(), []reserved{needed}) }))
		}
	}
}

func TestConcurrentRestoresShareTheJournal(t *testing.T) {
	first, second := newRestoreWorkers(t)
	require.NoError(t, first.saveJournal(journal{"staged": "1"}))
	second.savedJournal = journal{"staged": "1"}
	require.NoError(t, first.saveJournal(journal{"media": "1"}))
	require.NoError(t, second.saveJournal(journal{"staged": "1", "db": "2"}))
	if j, err := first.readJournal(); !maps.Equal(j, journal{"media": "1", "db": "2"}) {
		t.Errorf("the journal is %v: %v", j, err)
	}
}
