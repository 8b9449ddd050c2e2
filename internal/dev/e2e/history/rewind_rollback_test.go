package history_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRewindTakenBack interrupts a rewind after the other managers have left, and rolls it back. The
// output names those managers, and a command that rejoins them without any loss.
func TestRewindTakenBack(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockFirst, takeRewindBack)
}

func takeRewindBack(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 1))
	_, flags := f.Mistake()
	had := f.SecretIDs("m1")
	r := e2e.RollbackCut{Fixture: f, Host: "m1", Flags: flags}
	token := r.CutAt("start", "")

	const told = "m2 and m3 have left the swarm. With its old directory, m1 has no quorum: at most 1 of 3 managers remain, and the quorum is 2"
	if status := f.On("m1", "recover", "status"); !strings.Contains(status, told) {
		t.Errorf("not reported before the rollback:\n%s", status)
	}
	out := f.On("m1", "recover", "rollback", "--confirm", token)
	next := lineWith(out, "swarmdr recover plan ")
	if !strings.Contains(out, told) || next == "" {
		t.Fatalf("not reported after the rollback:\n%s", out)
	}
	again := strings.Fields(next)[3:]
	if c.Autolock {
		again = append(again, "--unlock-key-file", f.Lab.UnlockKeyFile())
	}
	f.BringBack("m1", again, nil)
	f.WantManagers("m1")
	f.WantKey("m1", c.Autolock)
	f.WantReady("m1", "w1")
	now := f.SecretIDs("m1")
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
