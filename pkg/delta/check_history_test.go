package delta_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// manifestAt describes a snapshot that is taken right after the entry with a letter, see at.
func manifestAt(letter byte, t *snapshot.Timeline) *snapshot.Manifest {
	index, created := uint64(letter-'a'+1), at(letter).Add(time.Second)
	return &snapshot.Manifest{
		Name: snapshot.NewName("c", "n", created), Created: created, Timeline: t,
		Contents: snapshot.Contents{Index: index, Commit: index, Term: 1}, Committed: &snapshot.Committed{Index: index, Term: 1, Written: at(letter)},
	}
}

func TestHistoryCheckFindsHoles(t *testing.T) {
	const log = "a1 b1 c1 d1 e1 f1 g1"
	for _, c := range []struct {
		name, snapshots, deltas string // a capital letter is a snapshot of the shipper
		since                   byte
		missing, gaps           int
	}{
		{"whole", "af", "bcdefg", 'a', 0, 0},
		{"removed before a later snapshot", "af", "bdefg", 'a', 1, 0},
		{"removed, but older than keep", "af", "bdefg", 'e', 0, 0},
		{"the first one removed", "af", "cdefg", 'a', 1, 0},
		{"expired after an old snapshot", "af", "cdefg", 'b', 0, 0},
		{"removed after the newest snapshot", "a", "bdefg", 'g', 1, 0},
		{"shipping began later", "ae", "efg", 'a', 0, 0},
		{"shipping paused", "ae", "befg", 'a', 0, 1},
		{"the shipper's snapshot was late", "aF", "befg", 'a', 0, 1},
		{"before any snapshot", "f", "bdefg", 'a', 0, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, known := newRig(t), []*snapshot.Manifest(nil)
			for _, letter := range []byte(c.snapshots) {
				m := manifestAt(letter|0x20, nil)
				if m.Unmarked = letter < 'a'; m.Unmarked {
					m.Created = m.Created.Add(-time.Minute)
				}
				known = append(known, m)
			}
			for _, letter := range c.deltas {
				r.ship(strings.Replace(log, fmt.Sprintf("%c1", letter), fmt.Sprintf("[%c1]", letter), 1))
			}
			h, err := delta.ReadHistory(t.Context(), r.Store, "c", delta.HistoryOptions{Known: known})
			require.NoError(t, err)
			got, err := h.Check(t.Context(), delta.CheckOptions{Since: at(c.since)})
			if err != nil || len(got.Faults) != c.missing || len(got.Gaps) != c.gaps || c.missing > 0 && !errors.Is(got.Faults[0], delta.ErrMissing) {
				t.Errorf("got %+v, %v; want %d missing and %d gaps", got, err, c.missing, c.gaps)
			}
		})
	}
}

// The snapshots of two timelines alternate, and those of the new one have lower indexes.
func TestInterleavedTimelinesBreakOnce(t *testing.T) {
	for recovery, forks := range map[string]int{"newnewne": 0, "": 1} {
		timeline := &snapshot.Timeline{ID: "newnewne", Recovery: recovery, Parent: snapshot.InitialTimeline, Started: at('f'), Follows: at('f')}
		var all []*snapshot.Manifest
		for i, letter := range []byte("efghij") {
			m := manifestAt(letter, nil)
			if i%2 == 1 {
				m.Timeline, m.Contents.Index, m.Contents.Commit = timeline, uint64(i), uint64(i)
			}
			all = append(all, m)
		}
		if breaks := snapshot.Chain(all); len(breaks) != forks {
			t.Errorf("recovery %q: got %+v, want %d breaks", recovery, breaks, forks)
		}
		for n, overlaps := range map[int]int{2: 0, 6: 1} {
			h, err := delta.ReadHistory(t.Context(), nil, "c", delta.HistoryOptions{Known: all[:n]})
			require.NoError(t, err)
			if got := h.Overlaps(); len(got) != overlaps {
				t.Errorf("recovery %q, %d snapshots: got %+v, want %d overlaps", recovery, n, got, overlaps)
			}
		}
	}
}
