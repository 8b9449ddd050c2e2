package agents_test

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

var lossEvery = flag.Duration("autopilot.loss-every", 3*time.Minute, "the time between two lost managers")

const (
	// lossReplaceAfter leaves the time for an election, and for the spares to find the new leader.
	lossReplaceAfter = 90 * time.Second
	// maxMargin is the promised time from the end of replace_after until the margin is restored.
	maxMargin = 20 * time.Second
)

// TestAutopilotLosses permanently loses four managers, the leader and a follower in turn.
func TestAutopilotLosses(t *testing.T) {
	tier.Need(t, tier.Matrix)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, func(t *testing.T, m e2e.SwarmCase) {
		p := e2e.NewFixture(t, m.Lab(3, 4)).WithAutopilot(fmt.Sprintf("mode: act, managers: 3, replace_after: %v, cooldown: 1m", lossReplaceAfter))
		p.Populate("m1")
		var acked []string
		var lostAt time.Time
		for i := range 4 {
			time.Sleep(time.Until(lostAt.Add(*lossEvery)))
			voters := awaitVoters(p)
			victim := voters[i%2]
			acked = append(acked, p.Secrets(victim, fmt.Sprint("loss", i), 2)...)
			sameZone := slices.ContainsFunc(p.Hosts, func(name string) bool {
				return !p.Lost[name] && !slices.Contains(voters, name) && e2e.ZoneOf(name) == e2e.ZoneOf(victim)
			})
			lostAt = time.Now()
			loseHost(p, victim)
			time.Sleep(lossReplaceAfter / 2)
			after := awaitVoters(p)
			over := time.Since(lostAt) - lossReplaceAfter
			t.Logf("loss %d: %s (leader: %t); %v after replace_after + %.1f s", i+1, victim, i%2 == 0, after, over.Seconds())
			if over < 0 || over > maxMargin {
				t.Errorf("want 0 to %v", maxMargin)
			}
			if sameZone && !slices.ContainsFunc(after, func(name string) bool { return e2e.ZoneOf(name) == e2e.ZoneOf(victim) }) {
				t.Errorf("zone %s has a spare and no manager", e2e.ZoneOf(victim))
			}
		}
		p.WantSecrets(awaitVoters(p)[0], acked)
	})
}

// TestLossesWithoutAutopilot is the control: without the autopilot, the second failure loses the
// quorum.
func TestLossesWithoutAutopilot(t *testing.T) {
	tier.Need(t, tier.Matrix)
	p := e2e.NewFixture(t, lab.Options{Managers: 3, Workers: 4, Autolock: true}).WithSpares("")
	p.StartAgent(p.Hosts...)
	loseHost(p, "m1")
	time.Sleep(*lossEvery)
	p.Secrets("m3", "between", 1)
	loseHost(p, "m2")
	p.AwaitFinding("m3", `"quorum-lost"`)
	if _, err := p.Secret("m3", "after"); err == nil {
		t.Error("one manager of three takes a write")
	}
}
