package history_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRewindSwarm takes three managers back to before a mistake.
func TestRewindSwarm(t *testing.T) {
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockFirst, rewindSwarm)
}

func rewindSwarm(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 1))
	then, flags := f.Mistake()
	f.WantExit(3, "would keep the changes that the rewind discards", "m1", "recover", "plan", "--rewind-to", fmt.Sprint(then.Index), "--manager", "m2="+f.Node("m2").DockerHost())
	text := f.On("m1", append([]string{"recover", "plan"}, flags...)...)
	for _, words := range []string{"restored  service  web ", "restored  secret   secret-1 ", "lost      secret   too-late ", "1 service"} {
		if !strings.Contains(text, words) {
			t.Errorf("%q is not in\n%s", words, text)
		}
	}
	byTime := slices.Clone(flags)
	byTime[1] = then.At.Format(time.RFC3339Nano)
	plan := f.Plan("m1", byTime)
	flags[1] = fmt.Sprint(plan.Evidence.Rewind.Index)
	f.RunRecovery("m1", plan.Token, flags, nil)
	f.WantRewound("m1", then, c.Autolock)
	f.WantGoesOnWithout("m1", "m2")
}

// TestKillRewind kills a rewind in each step, and resumes it with the same command each time.
func TestKillRewind(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, killRewind)
}

func killRewind(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 1))
	then, flags := f.Mistake()
	f.KillEach("m1", flags)
	f.WantRewound("m1", then, c.Autolock)
	f.WantNoPlainKey("m1", c.Autolock)
}
