package lease_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

func claim(t *testing.T, m *memory, slot time.Time, owner string) bool {
	t.Helper()
	claimed, by, err := lease.Claim(t.Context(), m, "nightly", slot, owner)
	if err != nil {
		t.Errorf("%s claims: %v", owner, err)
	}
	if claimed && by != owner {
		t.Errorf("%s has the slot, but Claim reports %q as the owner", owner, by)
	}
	return claimed
}

func TestASlotIsClaimedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{takes: 10 * time.Millisecond}
		var slot time.Time
		for range 20 {
			time.Sleep(24 * time.Hour)
			slot = time.Now()
			got := make([]bool, 7)
			var all sync.WaitGroup
			for i := range got {
				all.Go(func() { got[i] = claim(t, m, slot, string(rune('a'+i))) })
			}
			all.Wait()
			n := 0
			for _, claimed := range got {
				if claimed {
					n++
				}
			}
			if n != 1 {
				t.Fatalf("slot %v was claimed %d times", slot, n)
			}
		}
		for _, old := range []time.Duration{0, time.Second, 24 * time.Hour} {
			if claim(t, m, slot.Add(-old), "late") {
				t.Errorf("a slot %v before the last one was claimed", old)
			}
		}
	})
}

func TestAClaimWhoseAnswerWasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, slot := &memory{}, time.Now()
		m.fails(once("create", answerLost))
		if !claim(t, m, slot, "a") {
			t.Error("the slot is nobody's")
		}
		time.Sleep(time.Hour)
		m.fails(once("update", answerLost))
		if !claim(t, m, slot.Add(time.Hour), "a") {
			t.Error("the second slot is nobody's")
		}
		// The same agent after a restart.
		if claim(t, m, slot.Add(time.Hour), "a") {
			t.Error("the slot runs twice")
		}
	})
}

// A manager whose clock was a month ahead claimed a slot of that time.
func TestASlotThatWasClaimedTooEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, slot := &memory{}, time.Now()
		if !claim(t, m, slot.AddDate(0, 1, 0), "ahead") || !claim(t, m, slot, "a") || claim(t, m, slot, "b") {
			t.Error("the slot of now is not claimed once")
		}
		slot = slot.Add(5 * time.Minute) // clocks may differ by some minutes
		if !claim(t, m, slot, "ahead") || claim(t, m, slot, "a") {
			t.Error("the slot of a clock that is a little ahead is not claimed once")
		}
	})
}

func TestClaimReportsTheOwnerOfTheSlot(t *testing.T) {
	m, slot := &memory{}, time.Now()
	claim(t, m, slot, "a")
	for _, owner := range []string{"a", "b"} { // a is an agent that was restarted
		if claimed, by, err := lease.Claim(t.Context(), m, "nightly", slot, owner); claimed || by != "a" || err != nil {
			t.Errorf("%s: %v, %q, %v", owner, claimed, by, err)
		}
	}
}

func TestAClaimThatCannotBeMade(t *testing.T) {
	m := &memory{fault: func(string) fault { return dropped }}
	claimed, _, err := lease.Claim(t.Context(), m, "nightly", time.Now(), "a")
	if claimed || err == nil {
		t.Errorf("claimed %v, %v", claimed, err)
	}
}
