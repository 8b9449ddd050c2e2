package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRewindTakenBack interrupts a rewind after the other managers have left, and rolls it back. The
// output names those managers, and a command that rejoins them without any loss.
func TestRewindTakenBack(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, labtest.Engines(t), autolockFirst, takeRewindBack)
}

func takeRewindBack(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 1))
	_, flags := f.mistake()
	had := f.secretIDs("m1")
	r := rollbackCut{f, "m1", flags}
	token := r.cutAt("start", "")

	const told = "m2 and m3 have left the swarm. With its old directory, m1 has no quorum: at most 1 of 3 managers remain, and the quorum is 2"
	if status := f.on("m1", "recover", "status"); !strings.Contains(status, told) {
		t.Errorf("not reported before the rollback:\n%s", status)
	}
	out := f.on("m1", "recover", "rollback", "--confirm", token)
	next := lineWith(out, "swarmdr recover plan ")
	if !strings.Contains(out, told) || next == "" {
		t.Fatalf("not reported after the rollback:\n%s", out)
	}
	again := strings.Fields(next)[3:]
	if c.autolock {
		again = append(again, "--unlock-key-file", f.lab.UnlockKeyFile())
	}
	f.bringBack("m1", again, nil)
	f.wantManagers("m1")
	f.wantKey("m1", c.autolock)
	f.wantReady("m1", "w1")
	now := f.secretIDs("m1")
	slices.Sort(had)
	slices.Sort(now)
	if !slices.Equal(now, had) {
		t.Errorf("the swarm had the secrets %v and has %v", had, now)
	}
}

// lineWith returns the text from the match to the end of its line.
func lineWith(text, words string) string {
	_, rest, found := strings.Cut(text, words)
	if !found {
		return ""
	}
	line, _, _ := strings.Cut(rest, "\n")
	return words + line
}
